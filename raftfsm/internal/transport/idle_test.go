package transport

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestAnIdlePipelineWaitsOnlyWithoutNews(t *testing.T) {
	for name, c := range map[string]struct {
		commit, last uint64
		appendAfter  time.Duration
		want         time.Duration
	}{
		"no news":          {5, 5, time.Hour, repeatInterval},
		"a later entry":    {5, 5, time.Millisecond, time.Millisecond},
		"an unsent entry":  {5, 6, time.Hour, 0},
		"a pending commit": {4, 5, time.Hour, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newLeader(t)
			f.log.last = c.last
			p, req := f.pipeline(), &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 5, LeaderCommitIndex: c.commit}
			for _, conn := range []*fakeConn{&f.entries, &f.heartbeats} { // the commit index, and its first repetition
				mustSend(t, p, req)
				conn.take()[0].reply(true)
				(<-p.Consumer()).Response()
			}

			defer time.AfterFunc(c.appendAfter, f.Appended).Stop()
			began := time.Now()
			mustSend(t, p, req)
			if waited := time.Since(began); waited != c.want {
				t.Errorf("%s: waited %v, want %v", name, waited, c.want)
			}
		})
	}
}

func TestASlowReplyDoesNotDelayTheNextHeartbeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate := newIdleGate(Config{HeartbeatTimeout: 300 * time.Millisecond})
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

func TestHeartbeatsOfAllGroupsLeaveTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const groups = 8
		left := make(chan time.Time)
		for range groups {
			time.Sleep(time.Millisecond)
			go func() {
				gate := newIdleGate(Config{HeartbeatTimeout: testHeartbeatTimeout})
				gate.holdHeartbeat("b") // the first of a term is not held
				gate.holdHeartbeat("b")
				left <- time.Now()
			}()
		}
		first := <-left
		for range groups - 1 {
			if at := <-left; !at.Equal(first) {
				t.Errorf("heartbeats leave %v apart", at.Sub(first))
			}
		}
	})
}
