package raftfsm

import (
	"bytes"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
)

// journal is a log that can be read while it is written.
type journal struct {
	mu   sync.Mutex // guards text
	text bytes.Buffer
}

func (j *journal) Write(b []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(b)
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.String()
}

// Who has lost the majority is told so, who is missing, and where to read on.
func TestTheLossOfTheMajorityIsSaid(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	var log journal
	nodes := startCluster(t, 3, func(cfg *Config) { cfg.Log = slog.New(slog.NewTextHandler(&log, nil)) })
	voters := nodes[0].Group(1).replica.Voters()
	left, gone := nodes[0], []string{nodes[1].cfg.PeerAddr, nodes[2].cfg.PeerAddr}
	if missing := left.bootstrap.Unreachable(voters); len(missing) != 0 {
		t.Errorf("missing from a whole cluster: %v", missing)
	}
	nodes[1].stop()
	if missing := left.bootstrap.Unreachable(voters); len(missing) != 1 {
		t.Errorf("missing from a majority: %v", missing)
	}
	nodes[2].stop()
	const says = "no majority: 1 of 3 nodes can be reached"
	testwait.Until(t, "it is said", func() bool { return strings.Contains(log.String(), says) })
	for line := range strings.Lines(log.String()) {
		if strings.Contains(line, says) && !(strings.Contains(line, gone[0]) && strings.Contains(line, gone[1]) && strings.Contains(line, "coordd help recover")) {
			t.Errorf("it says %s", line)
		}
	}
	const recovery = "quorum restored"
	before := strings.Count(log.String(), recovery)
	start(t, nodes[1].cfg)
	testwait.Until(t, recovery, func() bool { return strings.Count(log.String(), recovery) > before })
}
