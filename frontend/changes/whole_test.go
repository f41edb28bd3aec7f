package changes_test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/semaphore"

	"coordd/commands"
	"coordd/commands/core"
	changesstate "coordd/commands/state/changes"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/frontend/crossgroup"
	"coordd/frontend/shard"
	"coordd/frontend/shard/shardtest"
	"coordd/internal/features"
	"coordd/store"
)

// slowNode delays each proposal at random, so that transactions finish in another order in each group.
type slowNode struct {
	*shardtest.Node
	delay func() time.Duration
}

func (n slowNode) Group(index int) shard.Group { return slowGroup{n.Node.Group(index), n.delay} }

type slowGroup struct {
	shard.Group
	delay func() time.Duration
}

func (g slowGroup) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	time.Sleep(g.delay())
	return g.Group.Propose(ctx, cmds)
}

// transactor returns a function that runs commands as one transaction across groups.
func (f *fixture) transactor(delay func() time.Duration) func(calls ...[]string) {
	var c *crossgroup.Coordinator
	hosted := []int{0, 1, 2}[:f.Map().Groups]
	yes := func(int) bool { return true }
	c = crossgroup.New(crossgroup.Config{
		Cluster: slowNode{f.Node(func(_ int, e *commands.Effects) { c.Effects(e) }, hosted...), delay},
		Table:   func() *commands.Table { return f.table }, HasLeader: yes, Leads: yes, MaxStep: 1 << 20, RequestTimeout: time.Minute,
		Budget: func() int { return core.MaxBudget }, FeatureVersion: func() int { return features.Latest }, Log: slog.Default(),
	})
	return func(calls ...[]string) {
		var work commands.Transaction
		for _, args := range calls {
			work.Calls = append(work.Calls, commands.Call{Args: args})
		}
		if result, err := c.Run(f.t.Context(), crossgroup.Request{Call: commands.Call{Args: work.Encode(false)}}); err != nil || result.Reply.IsError() {
			f.t.Errorf("%q: %v %s", calls, err, result.Reply.Str)
		}
	}
}

// familyState has the values of the keys "w:FAMILY:...". Each transaction increments all keys of one family.
type familyState struct {
	values    map[string]int
	revisions map[string]int64
	complete  bool // no key is missing, and no value is repeated
}

func (s *familyState) apply(events []event, families [][]string) error {
	for _, e := range events {
		if e.kind == "synced" {
			s.complete = true
			continue
		}
		value, _ := strconv.Atoi(e.value)
		last, known := s.values[e.key]
		if known && (value < last || value > last+1 || s.complete && (value == last || e.revision <= s.revisions[e.key])) {
			return fmt.Errorf("%v at revision %d follows %d at %d", e, e.revision, last, s.revisions[e.key])
		}
		s.values[e.key], s.revisions[e.key] = value, e.revision
	}
	for _, keys := range families {
		seen := map[string]int{}
		for _, key := range keys {
			if value, known := s.values[key]; known {
				seen[key] = value
			}
		}
		if len(slices.Compact(slices.Sorted(maps.Values(seen)))) > 1 || s.complete && len(seen) > 0 && len(seen) < len(keys) {
			return fmt.Errorf("half a transaction: %v", seen)
		}
	}
	return nil
}

func TestRepliesHaveWholeTransactions(t *testing.T) {
	const writes, allWriters = 12, 100
	for seed := range uint64(24) {
		from, count, moves := []string{"0", "$"}[seed%2], []string{"1", "4", "1000"}[seed%3], seed%4 >= 2
		t.Run(fmt.Sprint("seed ", seed, " FROM ", from, " COUNT ", count, " moves ", moves), func(t *testing.T) {
			run(t, 3, func(f *fixture) {
				var mu sync.Mutex
				random := rand.New(rand.NewPCG(seed, 0))
				delay := func() time.Duration {
					mu.Lock()
					defer mu.Unlock()
					return time.Duration(random.Int64N(int64(6 * time.Millisecond)))
				}
				for group := range 3 {
					f.DelayReads(group, delay()/8)
				}
				transact := f.transactor(delay)
				var families [][]string
				var increments [][][]string
				var writers sync.WaitGroup
				defer writers.Wait()
				betweenMoves := semaphore.NewWeighted(allWriters) // a move waits for holds
				for i, groups := range [][]int{{0, 1}, {1, 2}, {0, 2}, {0, 1, 2}, {0, 1}, {2}, {1}} {
					var keys []string
					calls := [][]string{{"INCR", f.keyIn(i%3, fmt.Sprint("unwatched", i, ":"))}}
					for _, group := range groups {
						keys = append(keys, f.keyIn(group, fmt.Sprint("w:", i, ":")))
						calls = append(calls, []string{"INCR", keys[len(keys)-1]})
					}
					if i == 4 { // on copies
						calls = append(calls, []string{"EVAL", "return 1", "0"})
					}
					families, increments = append(families, keys), append(increments, calls)
					transact(calls...)
					for range 2 {
						writers.Go(func() {
							for range writes {
								_ = betweenMoves.Acquire(f.t.Context(), 1)
								transact(calls...)
								betweenMoves.Release(1)
							}
						})
					}
				}
				if moves {
					writers.Go(func() {
						for i, keys := range families {
							time.Sleep(10 * delay())
							_ = betweenMoves.Acquire(f.t.Context(), allWriters)
							f.Move(shardtest.SlotsOf(keys[0]), (f.owner(keys[0])+1+i%2)%3)
							betweenMoves.Release(allWriters)
						}
					})
				}
				time.Sleep(5 * delay())
				w, state := f.watch("PREFIX", "w:", from), familyState{map[string]int{}, map[string]int64{}, from == "$"}
				read := func() int {
					events, failure := w.next("COUNT", count, "BLOCK", "5")
					if err := state.apply(events, families); err != nil || failure != "" {
						t.Fatalf("%v %s in %v", err, failure, events)
					}
					if most := 4; count == "1" && state.complete && len(events) > most {
						t.Errorf("COUNT 1 gave %v", events)
					}
					return len(events)
				}
				for range 60 {
					read()
					time.Sleep(delay() / 2)
				}
				writers.Wait()
				for _, calls := range increments { // $ may have started after all others
					transact(calls...)
				}
				for read() > 0 || !state.complete {
				}
				for _, key := range slices.Concat(families...) {
					if state.values[key] != 2*writes+2 {
						t.Errorf("%s has ended at %d", key, state.values[key])
					}
				}
			})
		})
	}
}

// part applies one group's part of a transaction of the first two groups, which has held none of its keys.
func (f *fixture) part(id string, group int, value string) {
	f.Do(group, crossgroupstate.Among(id, 0b11, []string{"SET", f.keyIn(group, "w:"), value})...)
}

func TestTransactionsThatWaitForEachOtherShareAReply(t *testing.T) {
	run(t, 2, func(f *fixture) {
		w := f.follow("PREFIX", "w:")
		f.part("a", 0, "a")
		f.part("b", 0, "b")
		f.part("b", 1, "b")
		f.part("a", 1, "a")
		events, failure := w.next("COUNT", "1")
		values := map[string]string{}
		for _, e := range events {
			values[e.key] += e.value
		}
		if values[f.keyIn(0, "w:")] != "ab" || values[f.keyIn(1, "w:")] != "ba" {
			t.Errorf("got %v %s", events, failure)
		}
		w.want("")
	})
}

func TestAPartThatHasLeftTheHistoryCompactsTheCursor(t *testing.T) {
	for range 8 { // either group may be read first
		run(t, 2, func(f *fixture) {
			w := f.follow("PREFIX", "w:")
			f.limit(changesstate.Limits{Retention: 300, MaxBytes: 1000})
			f.part("a", 0, "a")
			f.part("a", 1, "a")
			f.do("SET %s %s", f.keyIn(0, "w:"), strings.Repeat("x", 850))
			w.want("COMPACTED", "COUNT", "1")
			f.pass(11 * time.Minute)
			for group := range 2 {
				f.Engine(group).Inspect(0, func(tx *store.Tx) {
					if left := tx.On(store.Feeds).Len(); left > 0 {
						t.Errorf("%d keys of the history are left in group %d", left, group)
					}
				})
			}
		})
	}
}

func TestAWatchWaitsForTheLastPartAndRecovers(t *testing.T) {
	run(t, 2, func(f *fixture) {
		w, steps := f.follow("PREFIX", "w:"), 0
		transact := f.transactor(func() time.Duration {
			if steps++; steps == 3 { // hold, decide, finish
				return time.Second
			}
			return 0
		})
		var writer sync.WaitGroup
		writer.Go(func() { transact([]string{"SET", f.keyIn(0, "w:"), "1"}, []string{"SET", f.keyIn(1, "w:"), "1"}) })
		time.Sleep(time.Millisecond)
		if events, failure := w.next(); len(events) > 0 || !strings.HasPrefix(failure, "CLUSTERDOWN") {
			t.Errorf("before the last part: %v %s", events, failure)
		}
		writer.Wait()
		if events, failure := w.next("COUNT", "1"); len(events) != 2 {
			t.Errorf("after it: %v %s", events, failure)
		}
	})
}

func TestAWatchStartsBesideATransactionThatHasNotCommitted(t *testing.T) {
	run(t, 2, func(f *fixture) {
		steps := 0
		transact := f.transactor(func() time.Duration {
			if steps++; steps == 2 { // the decide step
				return time.Second
			}
			return 0
		})
		var writer sync.WaitGroup
		first, second := f.keyIn(0, "w:"), f.keyIn(1, "w:")
		writer.Go(func() { transact([]string{"SET", first, "1"}, []string{"SET", second, "1"}) })
		time.Sleep(time.Millisecond)
		w := f.follow("PREFIX", "w:")
		f.watch("PREFIX", "w:", "0").want("synced")
		writer.Wait()
		if events, failure := w.next(); len(events) != 2 {
			t.Errorf("got %v %s", events, failure)
		}
	})
}
