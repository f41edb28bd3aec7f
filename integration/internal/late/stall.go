package late

import (
	"sync"
	"sync/atomic"
	"time"
)

// SlowTag begins the names of all slow cases, and the key of their slow commands.
const SlowTag = "{slow}"

// SlowLength is how long each of those commands should take. It exceeds the TTL.
const SlowLength = ttl + 500*time.Millisecond

// Stall is the series of slow commands that the slow cases share. It begins when all of them have reached the
// step "stall", and ends with the last.
type Stall struct {
	ready   sync.WaitGroup
	running atomic.Int32 // cases
	longest atomic.Int64 // time.Duration
}

// Cases returns the slow cases for one more client. It must not be called once any of them runs.
func (s *Stall) Cases() []Case {
	cases := expand(slowTable)
	for i := range cases {
		cases[i].stall = s
	}
	s.ready.Add(len(cases))
	s.running.Add(int32(len(cases)))
	return cases
}

// Run repeats a slow command, which returns how long it has run, until all cases have ended.
func (s *Stall) Run(command func() time.Duration) {
	s.ready.Wait()
	for s.running.Load() > 0 {
		s.longest.Store(max(s.longest.Load(), int64(command())))
	}
}

func (s *Stall) longestCommand() time.Duration {
	if s == nil {
		return 0
	}
	return max(SlowLength, time.Duration(s.longest.Load()))
}
