package raftfsm

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// simulateIdle runs a test on three nodes whose group 1 is idle while the flag is set.
func simulateIdle(t *testing.T, test func(s *sim, idle *atomic.Bool)) {
	var idle atomic.Bool
	change := func(c *Config) { c.Idle = func(uint32) bool { return idle.Load() } }
	simulate(t, 3, change, func(s *sim) { test(s, &idle) })
}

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
	simulateIdle(t, func(s *sim, idle *atomic.Bool) {
		leader, followers := s.roles()
		term, follower := leader.group(1).LeaderTerm(), followers[0].group(1).replica.Raft
		const seconds, limit = 10, 7*10 + 1 // six heartbeats and one commit index per second
		for _, want := range []bool{true, false} {
			idle.Store(want)
			time.Sleep(2 * time.Second)
			if got := contactsIn(seconds*time.Second, follower); (got <= limit) != want {
				t.Errorf("idle is %v: %d requests in %d s; the limit for an idle group is %d", want, got, seconds, limit)
			}
		}
		if got := leader.group(1).LeaderTerm(); got != term {
			t.Errorf("the leader of term %d now leads term %d", term, got)
		}
	})
}

func TestAnIdleGroupCommitsAtOnce(t *testing.T) {
	simulateIdle(t, func(s *sim, idle *atomic.Bool) {
		idle.Store(true)
		for _, h := range s.hosts {
			time.Sleep(2300 * time.Millisecond)
			h.mustWrite("k word", 20*time.Millisecond)
		}
	})
}

func TestAnIdleGroupSurvivesARestartAndANewMember(t *testing.T) {
	simulateIdle(t, func(s *sim, idle *atomic.Bool) {
		idle.Store(true)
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
