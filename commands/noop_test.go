package commands_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/internal/enginetest"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/store"
)

// polls have some calls of every row with a NoOp.
var polls = []string{
	"SETNX k v", "SET k v NX", "SET k v XX", "SET k v NX PX 100", "SET k v NX PX 0", "SET k v NX GET", "SET k v XX KEEPTTL", "SET k v",
	"HSETNX k m v", "HSETNX k other v", "SADD k m", "SADD k m n", "SADD k m other",
	"LPOP k", "RPOP k", "RPOP k 2", "RPOP k 0", "RPOP k x", "RPOP {k}:dead", "SPOP k", "SPOP k 2", "ZPOPMIN k", "ZPOPMAX k 2",
	"LMOVE k list LEFT RIGHT", "LMOVE k string LEFT RIGHT", "LMOVE k list UP DOWN", "RPOPLPUSH k list", "RPOPLPUSH list k",
	"LMPOP 1 k LEFT", "LMPOP 2 k list RIGHT COUNT 2", "LMPOP 2 k absent RIGHT", "LMPOP 1 k UP", "LMPOP 3 k LEFT",
	"ZMPOP 1 k MIN", "ZMPOP 2 absent k MAX COUNT 2", "ZMPOP 1 k MAX COUNT 0", "PFADD k", "PFADD k m", "PFADD k m other",
	"LOCK k m 100", "LOCK k other 100", "LOCK k other 100 SHARED", "LOCK k other 100 PERMITS 2", "LOCK k other 0", "LOCK k other 100 TOKEN 1",
	"RESERVE k w PX 100", "RESERVE k w PX 100 COUNT 2", "RESERVE k w PX 100 MAXTRIES 1", "RESERVE k w PX 0",
	"LOCK k other 100 SHARED SHARED", "LOCK k other 100 PERMITS", "LOCK k other 100 SOON", "RESERVE k w PX 100 COUNT", "RESERVE k w PX 100 SOON 1",
}

func noOpRows(table *commands.Table) []*core.Spec {
	return slices.DeleteFunc(dataSpecs(table), func(s *core.Spec) bool { return s.NoOp == nil })
}

// checkNoOp takes two engines in the same state. If a write is answered without the log, an entry
// with the write must be the same as an empty one, and reply the same.
func checkNoOp(t rapid.TB, logged, idle *commands.Engine, index uint64, now int64, args []string) (answered bool) {
	t.Helper()
	spec, _ := logged.Table().Resolve(args)
	if spec == nil {
		return false
	}
	views := idle.Views(now, 0)
	reply, answered := views.RunNoOp(spec, args)
	if answered {
		views.TouchNoOp(index, spec, args)
	}
	views.Unlock()
	if !answered {
		return false
	}
	if spec.MayBeNoOp != nil && !spec.MayBeNoOp(args) {
		t.Errorf("%q changes nothing, but would not be tried", args)
	}
	var effects [2]enginetest.Recorder
	for i, e := range []*commands.Engine{logged, idle} {
		e.Observe(effects[i].Record)
		e.Listen(enginetest.AllClasses)
	}
	want := logged.Apply(index, now, [][]byte{core.EncodeCommand(nil, 0, args)})[0]
	idle.Apply(index, now, nil)
	if got := reply.Append(nil, resp.Wire); string(got) != string(want) {
		t.Errorf("%q replies %q, but %q in the log", args, got, want)
	}
	if logged.Hash() != idle.Hash() {
		t.Errorf("%q changes the state", args)
	}
	if got, want := fmt.Sprint(effects[1], idle.CacheStats()), fmt.Sprint(effects[0], logged.CacheStats()); got != want {
		t.Errorf("%q has the effects %s, but %s in the log", args, got, want)
	}
	return true
}

func TestEveryPollOfEveryStateAroundItsDeadline(t *testing.T) {
	short.Skip(t)
	states := map[string]string{
		"absent":       "EXISTS k",
		"polled queue": "RESERVE k w PX 500",
		"empty queue":  "LPUSH k m; RESERVE k w PX 9000; ACK k 1",
		"paused queue": "LPUSH k m; RESERVE k w PX 9000; QUEUEPAUSE k",
		"dense sketch": "PFADD k m; PFDEBUG TODENSE k; PEXPIRE k 500",
		"semaphore":    "LOCK k m 9000 PERMITS 2; LOCK k n 500 PERMITS 2",
	}
	maps.Copy(states, deadlineKinds)
	answered := map[string]bool{}
	for kind, setup := range states {
		t.Run(kind, func(t *testing.T) {
			for _, now := range []int64{createdAt, dueAt - 1, dueAt, dueAt + 5000} {
				for _, line := range polls {
					logged, idle := newDeadlineLog(t, setup, 0), newDeadlineLog(t, setup, 0)
					args := logged.fields(line)
					if checkNoOp(t, logged.Engine, idle.Engine, logged.Index+1, now, args) {
						spec, _ := logged.Engine.Table().Resolve(args)
						answered[spec.Name] = true
					}
				}
			}
		})
	}
	for _, spec := range noOpRows(commands.NewTable(commands.DataGroups()...)) {
		if !answered[spec.Name] {
			t.Errorf("%s always needs the log: add to polls", spec.Name)
		}
	}
}

func TestNoOpsOfRandomStatesChangeNothing(t *testing.T) {
	table := commands.NewTable(commands.DataGroups()...)
	rows := noOpRows(table)
	rapid.Check(t, func(t *rapid.T) {
		logged, idle := commands.NewEngine(table, store.New(enginetest.Slot)), commands.NewEngine(table, store.New(enginetest.Slot))
		index := uint64(0)
		for _, e := range drawEntries(t, table, 1) {
			logged.Apply(e.index, e.now, e.cmds)
			idle.Apply(e.index, e.now, e.cmds)
			index = e.index
		}
		for range 40 {
			index++
			now := logged.LogTime() + enginetest.OneOf(t, []int64{0, 1, 600})
			checkNoOp(t, logged, idle, index, now, drawArgs(t, table, enginetest.OneOf(t, rows)))
		}
	})
}
