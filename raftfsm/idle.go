package raftfsm

import (
	"time"

	"coordd/internal/wait"
)

// An idle group keeps its leader and its timeouts, so it can be used at any moment. It only does
// its periodic work less often, and together with the other idle groups, because waking the
// process costs more than that work. The transport does the same for raft's requests.

const (
	idlePollInterval = 500 * time.Millisecond
	idleAgreeRounds  = 30 // an idle group compares its hashes in one of so many rounds
)

// idleGroups is Config.Idle.
type idleGroups func(group uint32) bool

func (idle idleGroups) has(group uint32) bool {
	return idle != nil && group != MetaGroup && idle(group)
}

// pollDelay returns the pause before a group's next periodic check, which is normally interval.
func (idle idleGroups) pollDelay(group uint32, interval time.Duration) time.Duration {
	if idle.has(group) {
		return wait.UntilTick(idlePollInterval)
	}
	return interval
}

// comparesIn reports whether a group compares its hashes in a round.
func (idle idleGroups) comparesIn(round int, group uint32) bool {
	return round%idleAgreeRounds == 0 || !idle.has(group)
}
