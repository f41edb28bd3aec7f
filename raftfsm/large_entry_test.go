package raftfsm

import (
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/simnet"
	"coordd/raftfsm/internal/transport"
)

// The entry takes longer on each hop than a small one may take before it is sent again.
func TestLargeEntriesAreSentOnce(t *testing.T) {
	const size = 8 << 20
	simulate(t, 3, nil, func(s *sim) {
		leader, followers := s.roles()
		term := leader.group(1).LeaderTerm()
		s.net.SetLink(leader.addr, simnet.Link{Rate: size / 3})
		s.net.SetLink(followers[1].addr, simnet.Link{Rate: int(size * time.Second / (transport.RPCTimeout + time.Second/2))})
		followers[0].mustWrite("k "+strings.Repeat("x", size), time.Minute)
		time.Sleep(time.Minute)
		for _, hop := range [][2]*simHost{{followers[0], leader}, {leader, followers[0]}, {leader, followers[1]}} {
			sent := 0
			for _, conn := range s.net.Conns(hop[0].addr, hop[1].addr) {
				sent += conn.Written()
			}
			if sent/size != 1 || len(hop[1].list(1, "k")) != 1 {
				t.Errorf("%v sent %d bytes to %v", hop[0], sent, hop[1])
			}
		}
		if now := leader.group(1).LeaderTerm(); now != term {
			t.Errorf("the term went from %d to %d", term, now)
		}
	})
}

func TestLargeEntriesAreReplayedAndCaughtUp(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader, followers := s.roles()
		var want []string
		for i := range 24 {
			if i == 4 {
				followers[0].kill()
			}
			want = append(want, strings.Repeat(string(rune('a'+i)), 1+i%3*200_000))
			leader.mustWrite("k "+want[i], time.Minute)
		}
		for _, h := range s.hosts {
			h.kill()
			h.start()
		}
		for _, h := range s.hosts {
			s.await(time.Minute, "the node serves", func() bool { return h.reads(1, time.Second) })
			if !slices.Equal(h.list(1, "k"), want) {
				t.Errorf("%v has other data", h)
			}
		}
	})
}
