package node

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/ring"
)

// The state and groups sweeps run seeded sequences of every data command through real sessions, in simulated
// time and without Raft. Commands are sent alone, in MULTI, after WATCH, in scripts, pipelined, under ONCE and
// by blocked clients. Between them time passes, slots move and groups restore snapshots.

// action is what a step of a sequence does.
type action string

const (
	sendAlone     action = "alone"
	sendInMulti   action = "in MULTI"
	sendWatching  action = "in MULTI, with the first after WATCH"
	sendInScript  action = "in a script"
	sendPipelined action = "pipelined"
	sendBlocking  action = "alone, with the first on a connection of its own"
	passTime      action = "time passes"
	moveSlot      action = "slot move"
	restoreGroup  action = "restore from a snapshot"
)

const (
	sweepGroups = 6
	stepTime    = 7 * time.Millisecond
)

type sequenceStep struct {
	action action
	calls  [][]string
	once   bool // each request is sent twice under ONCE
	key    string
	group  int
	wait   time.Duration // after the step
}

func (s sequenceStep) String() string {
	return fmt.Sprintf("%s (ONCE %t, key %s, group %d, then %v) %.24q", s.action, s.once, s.key, s.group, s.wait, s.calls[:min(len(s.calls), 12)])
}

// sequenceKeys start in different groups.
var sequenceKeys = func() (keys []string) {
	for i := 0; len(keys) < 3; i++ {
		if key := fmt.Sprint("key", i); ring.New(sweepGroups).Owner(ring.SlotOf(key)) == 2*len(keys)+2 {
			keys = append(keys, key)
		}
	}
	return keys
}()

func sequenceCases(t *testing.T) map[string][]costCase {
	cases := readCases(t, "testdata/cost_cases.txt", 2)
	for kind, more := range readCases(t, "testdata/sequence_cases.txt", 2) {
		cases[kind] = append(cases[kind], more...)
	}
	for _, kind := range []string{"leases", "scripts", "channels"} { // these are not values of keys
		delete(cases, kind)
	}
	return cases
}

// eachSequence runs a subtest for each seed and kind of value. Its sequence has every case of that kind,
// mixed with some of the others. keep selects the commands.
func eachSequence(t *testing.T, keep func(args []string) bool, test func(*testing.T, []sequenceStep)) {
	seeds := 3
	if n, err := strconv.Atoi(os.Getenv("COORDD_SWEEP_SEEDS")); err == nil {
		seeds = n
	}
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // the heap is small, and its garbage is not
	table, cases := fullTable(t), sequenceCases(t)
	kinds := slices.Sorted(maps.Keys(cases))
	for seed := range seeds {
		for i, kind := range kinds {
			t.Run(fmt.Sprint(kind, "-", seed), func(t *testing.T) {
				g := sequencer{rand.New(rand.NewPCG(uint64(seed), uint64(i))), table, cases, kinds, kind, keep}
				test(t, g.sequence())
			})
		}
	}
}

type sequencer struct {
	*rand.Rand
	table *commands.Table
	cases map[string][]costCase
	kinds []string
	kind  string
	keep  func(args []string) bool
}

func oneOf[T any](g sequencer, of ...T) T { return of[g.IntN(len(of))] }

func (g sequencer) sequence() []sequenceStep {
	steps := []sequenceStep{{action: sendAlone, calls: [][]string{{"LEASE", "GRANT", "2000"}}}}
	for _, key := range sequenceKeys {
		steps = append(steps, g.fill(key))
	}
	blocking := slices.DeleteFunc(slices.Clone(g.cases[g.kind]), func(c costCase) bool { return slices.Contains(c.args, "&") || !g.blocks(c.args) })
	for _, i := range g.Perm(len(g.cases[g.kind])) {
		if calls := g.calls(g.cases[g.kind][i]); len(calls) > 0 {
			steps = append(steps, g.send(calls)...)
		}
		switch n, key := g.IntN(40), oneOf(g, sequenceKeys...); {
		case n < 12:
			steps = append(steps, g.fill(key))
		case n < 15:
			steps = append(steps, sequenceStep{action: passTime, wait: oneOf[time.Duration](g, 40, 310, 1100) * time.Millisecond})
		case n < 17:
			steps = append(steps, sequenceStep{action: oneOf(g, moveSlot, restoreGroup), key: key, group: g.IntN(sweepGroups)})
		case n < 18:
			steps = append(steps, sequenceStep{action: sendAlone, calls: [][]string{{"SELECT", oneOf(g, "0", "0", "1")}}})
		case n < 22 && len(blocking) > 0:
			steps = append(steps, g.block(g.calls(oneOf(g, blocking...))[0])...)
		}
	}
	return steps
}

// fill replaces a key by a new value. The larger ones are lent instead of copied (store.Loan).
func (g sequencer) fill(key string) sequenceStep {
	s := oneOf(g, fewElements, fewElements, fewElements, fewElements, fewElements, shape{8, 2500}, shape{8, 2500}, shape{140, 110})
	if g.kind == "keys" || g.kind == "queue" { // these accumulate
		s.elements = min(s.elements, 8)
	}
	return sequenceStep{action: sendInMulti, calls: append([][]string{{"DEL", key}}, g.additions(key, s)...)}
}

func (g sequencer) additions(key string, s shape) (calls [][]string) {
	add := func(lines string, i int) {
		for line := range strings.SplitSeq(lines, "; ") {
			if n := strconv.Itoa(i + 1); line != "" {
				calls = append(calls, replaced(replaced(replaced(strings.Fields(line), "k", key), "N", n), "TEXT", n+strings.Repeat("x", min(i, 1)*s.padding)))
			}
		}
	}
	for i := range s.elements {
		add(valueKinds[g.kind].each, i)
	}
	if g.kind != "set" || g.IntN(2) == 0 { // a pool cannot be lent
		add(valueKinds[g.kind].last, 0)
	}
	return calls
}

// smaller replaces the arguments of cost cases that are within the limits, but slow.
var smaller = map[string]string{"-1000000": "-9", "1000000": "100", "2000000": "200", "4000000000": "40000", "short": "one"}

// calls chooses the keys of a case.
func (g sequencer) calls(c costCase) [][]string {
	calls, keys := [][]string{nil}, g.Perm(len(sequenceKeys))
	fixed := slices.Contains(c.args, "&") || slices.Contains(c.args, "d") && g.IntN(2) == 0
	for _, arg := range c.args {
		switch which := slices.Index([]string{"k", "d"}, arg); {
		case arg == "&":
			calls = append(calls, nil)
			continue
		case which >= 0 && fixed:
			arg = sequenceKeys[keys[which]]
		case which >= 0:
			arg = oneOf(g, sequenceKeys...)
		case smaller[arg] != "":
			arg = smaller[arg]
		}
		calls[len(calls)-1] = append(calls[len(calls)-1], arg)
	}
	return slices.DeleteFunc(calls, func(args []string) bool { return !g.keep(args) })
}

// send chooses how calls are sent, and with which others.
func (g sequencer) send(calls [][]string) []sequenceStep {
	s := sequenceStep{calls: calls, key: oneOf(g, sequenceKeys...)}
	s.action = oneOf(g, sendAlone, sendAlone, sendInMulti, sendWatching, sendInScript, sendInScript, sendPipelined)
	s.once = g.IntN(4) == 0
	if g.blocks(calls[0]) && !g.allows(s.action, calls) {
		return g.block(calls[0])
	}
	if spec, _ := g.table.Resolve(calls[0]); spec.Flags&core.AllShards != 0 && !spec.Is(trait.Scan) && len(calls) == 1 && g.IntN(2) == 0 {
		s.action, s.calls = sendInMulti, [][]string{{"SET", "other", "1"}, calls[0], {"EXISTS", "other", s.key}} // copies no values
		return []sequenceStep{s}
	}
	if !g.allows(s.action, calls) {
		s.action = sendAlone
	}
	for range map[action]int{sendInMulti: 2, sendWatching: 2, sendInScript: 2, sendPipelined: 8}[s.action] {
		kind := g.kind
		if g.IntN(8) == 0 {
			kind = oneOf(g, g.kinds...)
		}
		if more := g.calls(oneOf(g, g.cases[kind]...)); g.allows(s.action, more) {
			s.calls = append(s.calls, more...)
		}
	}
	return []sequenceStep{s}
}

func (g sequencer) blocks(args []string) bool {
	spec, _ := g.table.Resolve(args)
	_, waits := commands.BlockTimeout(spec, args)
	return spec.Flags&core.Blocking != 0 && waits && spec.Name != "changes"
}

// allows leaves out what would stall the connection, and the calls under "Calls that fail" in SHARDING.md.
func (g sequencer) allows(a action, calls [][]string) bool {
	return !slices.ContainsFunc(calls, func(args []string) bool {
		spec, _ := g.table.Resolve(args)
		wide := spec.Flags&core.AllShards != 0 || spec.Is(trait.Lease) && !spec.Is(trait.LeaseDo)
		switch {
		case spec.Is(trait.Scan|trait.Listing) || spec.Name == "changes": // pages differ
			return a != sendAlone
		case spec.Is(trait.ListsKeys):
			return false
		case g.blocks(args):
			return a != sendInMulti && a != sendInScript
		case wide || spec.Is(trait.PerChannel):
			return a != sendAlone && a != sendPipelined
		case spec.Name == "pubsub|numpat":
			return a == sendInScript
		case spec.Name == "lcs" || slices.Contains(args, "500000000"): // may exceed the request's limits, which ISOLATION.md applies to each group
			return a == sendInMulti || a == sendWatching
		}
		return false
	})
}

// block makes a client wait. One with several keys is served at once or disconnected, because GROUPS.md
// gives it no fixed place among later clients and commands.
func (g sequencer) block(args []string) []sequenceStep {
	spec, _ := g.table.Resolve(args)
	s, empty := sequenceStep{action: sendBlocking, calls: [][]string{args}}, sequenceStep{action: sendAlone}
	for at := range spec.Keys.In(args) {
		if s.key = args[at]; g.kind != "stream" && g.kind != "lock" {
			empty.calls = append(empty.calls, []string{"DEL", s.key})
		}
	}
	if keys := slices.Collect(spec.Keys.In(args)); len(keys) > 1 {
		key := args[oneOf(g, keys...)]
		s.calls = append(s.calls, g.additions(key, fewElements)[0], []string{"XADD", key, "NOMKSTREAM", "*", "f", "v"})
	}
	return []sequenceStep{empty, s}
}

// Only HELP and the commands without a data handler, which the node answers itself, are exempt.
func TestSequencesCoverEveryCommand(t *testing.T) {
	g, covered := sequencer{Rand: rand.New(rand.NewPCG(0, 0)), table: fullTable(t), keep: isRepeatable}, map[string]bool{}
	for _, cases := range sequenceCases(t) {
		for _, c := range cases {
			for _, args := range g.calls(c) {
				spec, refusal := g.table.Resolve(args)
				if spec == nil {
					t.Fatalf("%s: %s", c.text, refusal.Str)
				}
				covered[spec.Name] = true
			}
		}
	}
	for _, container := range g.table.All() {
		for _, spec := range append([]*core.Spec{container}, g.table.Subs(container.Name)...) {
			if spec.Data != nil && !covered[spec.Name] && !strings.HasSuffix(spec.Name, "|help") {
				t.Errorf("%s has no case in testdata/cost_cases.txt or sequence_cases.txt", spec.Name)
			}
		}
	}
}
