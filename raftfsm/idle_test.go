package raftfsm

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/testing/short"
	"coordd/internal/wait"
	"coordd/raftfsm/internal/entry"
)

// contactsIn counts the moments within d at which a follower hears from its leader.
func contactsIn(d time.Duration, follower *raft.Raft) (count int) {
	last := follower.LastContact()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if contact := follower.LastContact(); contact.After(last) {
			last = contact
			count++
		}
	}
	return count
}

func TestAnIdleGroupSendsFewRequests(t *testing.T) {
	short.Keep(t)
	simulate(t, 3, nil, func(s *sim) {
		time.Sleep(2 * time.Second)
		leader, followers := s.roles()
		term, follower := leader.group(1).LeaderTerm(), followers[0].group(1).replica.Raft
		const seconds, limit = 10, 9*10 + 1 // eight heartbeats and one commit index per second
		if got := contactsIn(seconds*time.Second, follower); got > limit {
			t.Errorf("%d requests in %d s, want at most %d", got, seconds, limit)
		}
		if got := leader.group(1).LeaderTerm(); got != term {
			t.Errorf("the leader of term %d now leads term %d", term, got)
		}
	})
}

// The leader's pipeline does not notice a restart between two of its requests.
func TestAnIdleGroupTellsARestartedFollowerWhatIsCommitted(t *testing.T) {
	short.Keep(t)
	simulate(t, 3, nil, func(s *sim) {
		leader, followers := s.roles()
		leader.mustWrite("k word", time.Second)
		time.Sleep(2*time.Second + wait.UntilTick(time.Second) + 10*time.Millisecond)
		followers[0].kill()
		followers[0].start()
		s.await(400*time.Millisecond, "the follower has replayed its log", func() bool {
			g := followers[0].group(1)
			return g != nil && g.Loaded()
		})
	})
}

func TestAnIdleGroupCommitsAtOnce(t *testing.T) {
	short.Keep(t)
	simulate(t, 3, nil, func(s *sim) {
		for _, h := range s.hosts {
			time.Sleep(2300 * time.Millisecond)
			h.mustWrite("k word", 20*time.Millisecond)
		}
	})
}

func TestAnIdleGroupSurvivesARestartAndANewMember(t *testing.T) {
	short.Keep(t)
	simulate(t, 3, nil, func(s *sim) {
		leader, followers := s.roles()
		leader.mustWrite("k word", time.Second)
		time.Sleep(2 * time.Second)
		leader.kill()
		followers[0].mustWrite("k word", 3*time.Second)
		leader.start()
		added := s.newHost()
		added.start()
		s.awaitVoters(10*time.Second, 4)
		for _, h := range []*simHost{leader, added} {
			s.await(5*time.Second, h.id+" has caught up", func() bool { return h.group(1) != nil && len(h.list(1, "k")) == 2 })
		}
	})
}

func TestWhatMakesANodeActive(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		time.Sleep(10 * time.Second)
		leader, followers := s.roles()
		r := leader.group(1).replica
		for _, c := range []struct {
			name   string
			do     func()
			active bool
		}{
			{"nothing", func() {}, false},
			{"a tick", func() { _ = r.Commit(entry.Tick, r.Clock.Now(), 0) }, false},
			{"a write", func() { leader.mustWrite("k word", time.Second) }, true},
			{"the loss of the quorum", func() { leader.kill(); followers[1].kill() }, true},
			{"a lasting outage", func() {}, true},
		} {
			notified := followers[0].node.Load().Activity().Next()
			c.do()
			if time.Sleep(5 * time.Second); wait.IsClosed(notified) != c.active {
				t.Errorf("%s: active is %v", c.name, !c.active)
			}
		}
	})
}
