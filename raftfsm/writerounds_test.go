package raftfsm

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// roundsFixture has the sinks of two groups, whose leaders record what they get.
type roundsFixture struct {
	sinks [2]*roundSink
	next  [2]uint64

	mu     sync.Mutex
	pushed []string
}

type sinkFunc func(section)

func (f sinkFunc) push(s section) { f(s) }

func newRoundsFixture(t *testing.T) *roundsFixture {
	f, rounds := &roundsFixture{}, newWriteRounds(t.Context().Done())
	for group := range f.sinks {
		f.sinks[group] = &roundSink{rounds: rounds, enabled: func() bool { return true }, to: sinkFunc(func(s section) {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.pushed = append(f.pushed, fmt.Sprintf("%d:%d%s", group, s.first, s.cmds))
		})}
	}
	return f
}

func (f *roundsFixture) push(group int, cmd string, looping int) {
	s := sec("a", f.next[group], cmd)
	s.looping = looping
	f.next[group]++
	f.sinks[group].push(s)
}

func (f *roundsFixture) require(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	if !slices.Equal(f.pushed, want) {
		t.Errorf("the leaders got %q, want %q", f.pushed, want)
	}
	f.pushed = nil
}

func TestCommandsWaitForTheRoundInProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newRoundsFixture(t)
		f.push(0, "a", 0)
		f.push(0, "b", 0)
		f.require(t, "0:0[a]", "0:1[b]") // without closed-loop clients there are no rounds
		f.push(0, "c", 1)
		f.require(t, "0:2[c]")
		f.push(1, "d", 1)
		f.push(1, "e", 0)
		f.sinks[0].replied(2)
		f.require(t)
		f.sinks[0].replied(3)
		f.require(t) // the answered client is expected back
		f.push(0, "f", 1)
		f.require(t, "1:0[d e]", "0:3[f]")
	})
}

func TestASlowGroupSuspendsTheRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newRoundsFixture(t)
		f.push(0, "never answered", 1)
		f.require(t, "0:0[never answered]")
		f.push(1, "a", 1)
		time.Sleep(maxRoundTime + maxPatience)
		f.require(t, "1:0[a]")
		f.push(1, "b", 1)
		f.push(1, "c", 1)
		f.require(t, "1:1[b]", "1:2[c]")
	})
}

func TestAResendDoesNotOvertakeHeldCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newRoundsFixture(t)
		f.push(0, "a", 1)
		f.require(t, "0:0[a]")
		f.push(0, "b", 1)
		f.sinks[0].push(sec("a", 0, "a", "b"))
		time.Sleep(maxRoundTime + maxPatience)
		f.require(t, "0:1[b]", "0:0[a b]")
	})
}
