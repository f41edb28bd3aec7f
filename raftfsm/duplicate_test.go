package raftfsm

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestOnlyANewSingleNodeGivesWayToAnotherCluster(t *testing.T) {
	for name, establish := range map[string]func(*simHost){
		"new":       func(*simHost) {},
		"old":       func(*simHost) { time.Sleep(11 * time.Minute) },
		"restarted": func(h *simHost) { h.kill(); h.start(); h.awaitStart() },
		"joined": func(h *simHost) {
			other := h.sim.newHost()
			other.cfg.Join = []string{h.addr}
			other.start()
			h.sim.awaitVoters(time.Minute, 2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(c *Config) { c.FixedPeerAddr = true }, func(s *sim) {
				wiped, intact := s.hosts[0], s.hosts[1:3]
				for _, h := range s.hosts {
					h.kill()
					<-h.stopped
				}
				wiped.cfg.Dir += "-new"
				wiped.cfg.BootstrapExpect, wiped.cfg.Join, wiped.cfg.Fatal = 1, nil, nil
				wiped.start()
				wiped.awaitStart()
				establish(wiped)
				for _, h := range intact {
					h.start()
				}
				time.Sleep(3 * time.Second)
				if serves := wiped.write(1, "k v", time.Second); serves != (name != "new") {
					s.t.Fatalf("it serves: %v", serves)
				}
				if name == "new" {
					requireStoppedAsDuplicate(s, wiped)
				}
			})
		})
	}
}

func requireStoppedAsDuplicate(s *sim, h *simHost) {
	h.kill()
	<-h.stopped
	cfg, marker := h.cfg, filepath.Join(h.cfg.Dir, "duplicate-cluster")
	cfg.PeerListener, _ = s.net.Listen(h.addr)
	if _, err := Open(s.ctx, cfg); err == nil || !strings.Contains(err.Error(), "--join ") || !strings.Contains(err.Error(), marker) {
		s.t.Fatalf("the next start: %v", err)
	}
	if err := os.Remove(marker); err != nil {
		s.t.Fatal(err)
	}
	h.start()
	time.Sleep(3 * time.Second)
	h.mustWrite("k v", time.Second)
}
