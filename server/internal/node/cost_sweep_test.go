package node

import (
	"bytes"
	"io"
	"runtime"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	"coordd/commands/script"
	"coordd/commands/script/lua"
	"coordd/internal/budget"
	"coordd/internal/slots"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// The cost sweep runs each case of testdata/cost_cases.txt on values far larger than its limits: alone, in a
// view, in MULTI, in a script and woken from a block. It checks that:
//
//   - A request allocates at most eight times its memory limit, garbage included, plus twice what it removes.
//     A refusal changes nothing.
//   - A transaction that repeats a pass over a whole value reaches the work limit.
//   - Every way of removing succeeds far beyond that limit, and gives an endless script no more steps
//     (removal_sweep_test.go).
//   - New data takes at most twice its charge once a snapshot is loaded. Writing, loading and moving it
//     allocate little more than its size.
//   - Replicas with different caches charge the same, and a read on a snapshot sees no later write.

// The sweep's limits are far below the size of its values, so whatever is not charged stands out.
const (
	sweepBudget = 32 << 10
	sweepSteps  = 400_000
	// maxAllocated bounds all that a request allocates, garbage included: eight times its memory limit.
	maxAllocated = 8 * budget.Shares * sweepBudget
)

var (
	manyElements  = shape{20_000, 0}
	largeElements = shape{64, 32 << 10}
	fewElements   = shape{4, 0} // stored compactly after a reload
)

func TestCostSweepCoversEveryCommand(t *testing.T) {
	short.Skip(t)
	table, covered := fullTable(t), map[string]bool{}
	for _, cases := range costCases(t) {
		for _, c := range cases {
			spec, refusal := table.Resolve(c.args)
			if spec == nil {
				t.Errorf("%s: %s", c.text, refusal.Str)
				continue
			}
			covered[spec.Name] = true
		}
	}
	for _, container := range table.All() {
		for _, spec := range append([]*core.Spec{container}, table.Subs(container.Name)...) {
			if spec.Data != nil && !covered[spec.Name] && !strings.HasSuffix(spec.Name, "|help") {
				t.Errorf("%s has no case in testdata/cost_cases.txt", spec.Name)
			}
		}
	}
}

// sweep calls start for each kind of value in each shape, and its result for each case.
func sweep(t *testing.T, shapes []shape, start func(*testing.T, *sweepStore, shape) func(costCase)) {
	table := machine.Standalone(1).Table()
	for kind, cases := range costCases(t) {
		for _, s := range shapes {
			t.Run(kind, func(t *testing.T) {
				r := newSweepStore(t, table, kind, s)
				check := start(t, r, s)
				for _, c := range cases {
					c.args = replaced(c.args, "DUMPED", r.dumped)
					r.reset()
					check(c)
				}
			})
		}
	}
}

func skipLargeValues(t *testing.T) {
	short.Skip(t)
}

func allocatedBy(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

func isRefusal(reply string) bool {
	return strings.HasPrefix(reply, "-") && (strings.Contains(reply, "'request-max-") || strings.Contains(reply, commands.ScriptLimitPrefix))
}

// ways returns the ways in which a command can reach its handler. Each prepares a request, and returns
// the function that runs it and returns the start of its reply.
func ways(r *sweepStore, args []string) map[string]func() func() string {
	spec, _ := r.table.Resolve(args)
	logged := func(args ...string) func() string {
		batch := core.EncodeCommand(core.BatchHeader{Budget: sweepBudget}.Append(nil), 0, args)
		return func() string {
			_, replies := core.CutBatchReplies(nil, r.engine.Apply(2, sweepTime, [][]byte{batch})[0])
			if len(replies) == 0 {
				return "left to the read path"
			}
			return string(replies[0][:min(200, len(replies[0]))])
		}
	}
	all := map[string]func() func() string{
		"alone":    func() func() string { return logged(args...) },
		"in MULTI": func() func() string { return logged(inTransaction(args, 1, false)...) },
		"in a script": func() func() string {
			return logged(append([]string{"EVAL", "return redis.call(unpack(ARGV))", "0"}, args...)...)
		},
	}
	if spec.Flags&core.Read != 0 {
		all["in a view"] = func() func() string {
			views := r.engine.Views(sweepTime, 0)
			views.EncodeFor(resp.RESP2)
			return func() string { defer views.Unlock(); return string(views.Run(1, spec, args).Kind) }
		}
	}
	if spec.Flags&core.Blocking != 0 && spec.Name != "lock" {
		all["woken"] = func() func() string {
			r.apply("SWAPDB", "0", "1")
			if spec.Name == "xreadgroup" {
				r.apply("XGROUP", "CREATE", "k", args[2], "0", "MKSTREAM")
			}
			r.apply(append([]string{"coordd.wait", "node", "1", "1"}, args...)...)
			return logged("SWAPDB", "0", "1")
		}
	}
	return all
}

func setSweepLimits(r *sweepStore) {
	r.apply(core.RequestLimits{Steps: sweepSteps, Budget: sweepBudget}.Command()...)
	r.apply(script.SetLimits(lua.Limits{Steps: sweepSteps / 16, Bytes: sweepBudget})...) // its commands may take 32 times that
	r.apply("EVAL", "return redis.call(unpack(ARGV))", "0", "PING")
	r.start = nil
}

func TestCostSweepBoundsAllocation(t *testing.T) {
	short.Skip(t)
	skipLargeValues(t)
	sweep(t, []shape{manyElements, largeElements}, func(t *testing.T, r *sweepStore, _ shape) func(costCase) {
		setSweepLimits(r)
		unchanged, before := r.store.Hash(), r.snapshot(t)
		return func(c costCase) {
			limit := maxAllocated + 2*len(strings.Join(c.args, "")) + 1024*len(c.args) // the request is bounded where it is read
			for way, prepare := range ways(r, c.args) {
				r.reset()
				run, reply := prepare(), ""
				allocated := allocatedBy(func() { reply = run() })
				if allocated > limit { // a removal may copy what it removes, for the savepoint
					allocated -= 2 * max(0, heapAfterReload(t, r, before)-heapAfterReload(t, r, r.snapshot(t)))
				}
				// EXPIRE rewrites the holders of a lock, which the coordination reserve bounds.
				if allocated > limit && !(c.text == "EXPIRE k 9" && way == "alone") {
					t.Errorf("%s, %s: allocated %d KB, want at most %d; reply %.40q", c.text, way, allocated>>10, limit>>10, reply)
				}
				if strings.Contains(reply, "syntax error") {
					t.Errorf("%s: %s", c.text, reply)
				}
				if isRefusal(reply) && r.store.Hash() != unchanged {
					t.Errorf("%s, %s: changed the data, and replied %s", c.text, way, reply)
				}
			}
		}
	})
}

func TestCostSweepBoundsWork(t *testing.T) {
	short.Skip(t)
	skipLargeValues(t)
	sweep(t, []shape{manyElements}, func(t *testing.T, r *sweepStore, _ shape) func(costCase) {
		setSweepLimits(r)
		return func(c costCase) {
			if !c.linear {
				return
			}
			reply, cost := r.run(inTransaction(c.args, 10, false), store.Cost{Budget: core.MaxBudget})
			if !strings.Contains(reply.Str, "'request-max-steps'") {
				t.Errorf("%s: ten in a transaction count as %d steps, and are not refused", c.text, cost.Account.Steps)
			}
		}
	})
}

// One replica has caches and expanded values. The other has just loaded a snapshot, and emits all events.
func TestCostSweepChargesReplicasAlike(t *testing.T) {
	short.Skip(t)
	skipLargeValues(t)
	sweep(t, []shape{fewElements, {300, 70}}, func(t *testing.T, r *sweepStore, s shape) func(costCase) {
		snapshot := r.snapshot(t)
		return func(c costCase) {
			r := newSweepStore(t, r.table, r.kind, s) // a reset would lose its caches
			other := r.reloaded(t, snapshot)
			other.store.Listen(^uint32(0), nil)
			args := inTransaction(c.args, 2, false)
			_, want := r.run(args, store.Cost{Budget: 1 << 20})
			if _, got := other.run(args, store.Cost{Budget: 1 << 20}); got.Account != want.Account {
				t.Errorf("%s: charged %+v and %+v", c.text, got.Account, want.Account)
			}
		}
	})
}

func TestCostSweepEncodesRepliesAlike(t *testing.T) {
	short.Skip(t)
	sweep(t, []shape{{20, 0}, {3, 2000}}, func(t *testing.T, r *sweepStore, _ shape) func(costCase) {
		return func(c costCase) {
			args := replaced(c.args, "-1000000", "-100")
			want, _ := r.run(args, store.Cost{Budget: 1 << 20})
			for _, p := range [][2]resp.Proto{{resp.RESP2, resp.RESP2}, {resp.RESP3, resp.RESP3}, {resp.Wire, resp.Wire}, {resp.Wire, resp.RESP2}, {resp.Wire, resp.RESP3}} {
				r.reset()
				got, _ := r.run(inTransaction(args, 1, false), store.Cost{Budget: 1 << 20, Direct: true, Proto: int8(p[0])})
				if !want.IsError() && !bytes.Equal(got.Append(nil, p[1]), resp.Array(want).Append(nil, p[1])) {
					t.Errorf("%s, protocols %v: got %.200q, want %.200q", c.text, p, got.Append(nil, p[1]), want.Append(nil, p[1]))
				}
			}
		}
	})
}

// The race detector also checks this test.
func TestCostSweepReadsBesideWrites(t *testing.T) {
	short.Skip(t)
	table := machine.Standalone(1).Table()
	for kind, cases := range costCases(t) {
		r := newSweepStore(t, table, kind, shape{20, 70})
		run := func(tx *store.Tx, flag core.Flags) (replies []byte) {
			tx.Seed(1)
			for _, c := range cases {
				if spec, _ := table.Resolve(c.args); spec.Flags&flag != 0 && !strings.Contains(c.text, "000000") && !strings.HasPrefix(c.text, "OBJECT") && spec.Name != "lcs" {
					*tx.Cost() = store.Cost{Budget: 1 << 20}
					replies = table.Run(tx, c.args).Append(replies, resp.RESP3)
					tx.Done()
				}
			}
			return replies
		}
		want, view, got := run(r.store.View(0), core.Read), r.store.View(0), make(chan []byte)
		view.View().Detach()
		go func() { got <- run(view, core.Read) }()
		if run(r.store.Begin(2, sweepTime), core.Write); !bytes.Equal(<-got, want) || !bytes.Equal(run(view, core.Read), want) {
			t.Errorf("%s: a detached view has seen later writes", kind)
		}
	}
}

// heapAfterReload returns the memory that a snapshot takes once it is loaded.
func heapAfterReload(t *testing.T, r *sweepStore, snapshot []byte) int {
	before, loaded := liveHeap(), r.reloaded(t, snapshot)
	defer runtime.KeepAlive([]any{loaded, snapshot})
	return int(liveHeap() - before)
}

func TestCostSweepAccountsForGrowth(t *testing.T) {
	short.Skip(t)
	skipLargeValues(t)
	const noise = 128 << 10
	sweep(t, []shape{{4000, 0}, {16, 32 << 10}}, func(t *testing.T, r *sweepStore, _ shape) func(costCase) {
		before := r.snapshot(t)
		heap := heapAfterReload(t, r, before)
		return func(c costCase) {
			if spec, _ := r.table.Resolve(c.args); spec.Flags&core.Write == 0 {
				return
			}
			_, cost := r.run(inTransaction(c.args, 1, false), store.Cost{Budget: 4 << 20})
			if after := r.snapshot(t); len(after) > len(before)+noise/16 {
				if grown := heapAfterReload(t, r, after) - heap; grown > 2*cost.Account.Stored+noise {
					t.Errorf("%s: takes %d KB after a reload, but was charged for %d", c.text, grown>>10, cost.Account.Stored>>10)
				}
			}
		}
	})
}

// A restart, a snapshot install, a backup and a restore all use WriteTo and ReadFrom. Garbage counts.
func TestCostSweepBoundsLoading(t *testing.T) {
	short.Skip(t)
	skipLargeValues(t)
	const slack = 1 << 20
	table := machine.Standalone(1).Table()
	for kind := range valueKinds {
		r := newSweepStore(t, table, kind, shape{5, 2 << 20})
		snapshot, frozen, target := r.snapshot(t), r.store.Freeze(), store.New(ring.SlotOf).Begin(1, sweepTime).Mover()
		target.Restrict(slots.Set{})
		target.Stage(slots.All())
		for name, c := range map[string]struct {
			limit int
			run   func() error
		}{
			"writing": {0, func() error { _, err := frozen.WriteTo(io.Discard); return err }},
			"reading": {len(snapshot) * 3 / 2, func() error { _, err := store.New(ring.SlotOf).ReadFrom(bytes.NewReader(snapshot)); return err }},
			"moving": {len(snapshot)*5/2 + 16<<20, func() error { // with the buffer for the largest chunk
				return store.NewSlotExporter(slots.All()).Export(frozen, func(chunk []byte) error { return target.Load(bytes.NewReader(chunk)) })
			}},
		} {
			var err error
			if allocated := allocatedBy(func() { err = c.run() }); err != nil || allocated > c.limit+slack {
				t.Errorf("%s: %s %d KB allocated %d KB (error: %v)", kind, name, len(snapshot)>>10, allocated>>10, err)
			}
		}
	}
}

func TestCostSweepValuesDoNotGrowInARestart(t *testing.T) {
	short.Skip(t)
	skipLargeValues(t)
	table := machine.Standalone(1).Table()
	for kind := range valueKinds {
		before := liveHeap()
		r := newSweepStore(t, table, kind, manyElements)
		r.dumped = ""
		written := int(liveHeap() - before)
		if loaded := heapAfterReload(t, r, r.snapshot(t)); loaded > written*9/8 {
			t.Errorf("%s: takes %d KB, and %d KB after a restart", kind, written>>10, loaded>>10)
		}
	}
}
