package transport

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestAnIdlePipelineWaitsOnlyWithoutNews(t *testing.T) {
	for name, c := range map[string]struct {
		idle         bool
		commit, last uint64
		appendAfter  time.Duration
		want         time.Duration
	}{
		"no news":             {true, 5, 5, time.Hour, idleCommitInterval},
		"a later entry":       {true, 5, 5, time.Millisecond, time.Millisecond},
		"an unsent entry":     {true, 5, 6, time.Hour, 0},
		"a pending commit":    {true, 4, 5, time.Hour, 0},
		"the group is in use": {false, 5, 5, time.Hour, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newLeader(t)
			f.log.last, f.idleGate.idle = c.last, func() bool { return c.idle }
			p, req := f.pipeline(), &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 5, LeaderCommitIndex: c.commit}
			mustSend(t, p, req)
			f.entries.take()[0].reply(true)
			(<-p.Consumer()).Response()

			defer time.AfterFunc(c.appendAfter, f.Appended).Stop()
			began := time.Now()
			mustSend(t, p, req)
			if waited := time.Since(began); waited != c.want {
				t.Errorf("%s: waited %v, want %v", name, waited, c.want)
			}
		})
	}
}

func TestASlowReplyDoesNotDelayTheNextIdleHeartbeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate := newIdleGate(Config{Idle: func() bool { return true }, HeartbeatTimeout: 300 * time.Millisecond})
		gate.holdHeartbeat("b")
		for _, roundTrip := range []time.Duration{0, gate.interval / 2, 2 * gate.interval} {
			sent := time.Now()
			time.Sleep(roundTrip)
			gate.holdHeartbeat("b")
			if got, want := time.Since(sent), max(roundTrip, gate.interval); got != want {
				t.Errorf("with a round trip of %v, heartbeats are %v apart, want %v", roundTrip, got, want)
			}
		}
	})
}
