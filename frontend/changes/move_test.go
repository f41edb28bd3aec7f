package changes_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	changesstate "coordd/commands/state/changes"
	"coordd/frontend/changes"
	"coordd/frontend/shard"
	"coordd/frontend/shard/shardtest"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

func TestOrderOfAKeySurvivesMoves(t *testing.T) {
	run(t, 2, func(f *fixture) {
		key := f.keyIn(0, "k")
		watchers := []*watcher{f.follow("KEY", key)}
		for range 10 { // each starts its rounds at a random group
			watchers = append(watchers, f.follow("PREFIX", "k"))
		}
		var (
			want    []string
			blocked sync.WaitGroup
		)
		for i, to := range []int{2, 1, 0, 3} {
			f.do("SET %s %d", key, i)
			want = append(want, fmt.Sprint("set ", key, " ", i))
			f.Move(shardtest.SlotsOf(key), to)
		}
		for _, w := range watchers {
			w.want(strings.Join(want, ", "))
			blocked.Go(func() { w.want("del "+key, "BLOCK", "5000") })
			synctest.Wait()
		}
		f.Move(shardtest.SlotsOf(key), 1)
		f.do("DEL %s", key)
		began := time.Now()
		if blocked.Wait(); time.Since(began) != 0 {
			t.Errorf("a blocked client took %v", time.Since(began))
		}
	})
}

func TestStateIsNotCompleteWhileASlotIsOnItsWay(t *testing.T) {
	run(t, 2, func(f *fixture) {
		a, b := f.keyIn(0, "k"), f.keyIn(1, "k")
		f.do("SET %s v; SET %s v", a, b)
		w := f.watch("PREFIX", "k", "0")
		first, _ := w.next("COUNT", "1")
		missing := map[string]string{a: b, b: a}[first[0].key]
		move := f.Release(shardtest.SlotsOf(missing), f.owner(first[0].key))
		if events, _ := w.next(); len(events) > 0 {
			t.Errorf("got %v", events)
		}
		move.Activate()
		move.Finish()
		if events, _ := w.next(); !strings.Contains(fmt.Sprint(events), missing) || events[len(events)-1].kind != "synced" {
			t.Errorf("got %v", events)
		}
	})
}

// replica rebuilds hashes of counters from events, and checks that no increment is missing or repeated.
type replica struct {
	*watcher
	selects func(key string) bool
	synced  bool
	fields  map[[2]string]string
}

func (r *replica) step(count int) (events int) {
	all, failure := r.next("COUNT", fmt.Sprint(count))
	if failure != "" && !strings.Contains(failure, "deadline") {
		r.f.t.Fatalf("%v: %s", r.what, failure)
	}
	for _, e := range all {
		field := [2]string{e.key, e.member}
		old, known := r.fields[field]
		switch {
		case e.kind == "synced":
			r.synced = true
		case e.kind == "set":
			if r.fields[field] = e.value; r.synced && len(e.value) != len(old)+1 {
				r.f.t.Fatalf("%v: %v follows %q", r.what, e, old)
			}
		case e.member != "":
			if delete(r.fields, field); r.synced && !known {
				r.f.t.Fatalf("%v: %v of an unknown field", r.what, e)
			}
		}
	}
	return len(all)
}

func TestWatchersRebuildTheStateThroughRandomMoves(t *testing.T) {
	short.Skip(t)
	for seed := range uint64(20) {
		run(t, 2, func(f *fixture) {
			random := rand.New(rand.NewPCG(seed, 0))
			keys := []string{"k1", "k2", "k3", "k4", "k5", "k{t}1", "k{t}2", "other"}
			fields := map[[2]string]string{}
			var (
				replicas []*replica
				move     *shardtest.Move
			)
			for range 300 {
				key := keys[random.IntN(len(keys))]
				field := [2]string{key, fmt.Sprint(random.IntN(4))}
				switch n := random.IntN(100); {
				case n < 3:
					prefix := []string{"k", "k", "k{t}"}[n]
					replicas = append(replicas, &replica{watcher: f.watch("PREFIX", prefix, "0"), fields: map[[2]string]string{},
						selects: func(key string) bool { return strings.HasPrefix(key, prefix) }})
				case n < 12 && move != nil:
					move.Activate()
					move.Finish()
					move = nil
				case n < 12:
					move = f.Release(shardtest.SlotsOf(key), (f.owner(key)+1+random.IntN(2))%3)
				case n < 50 && len(replicas) > 0:
					replicas[random.IntN(len(replicas))].step(1 + random.IntN(3))
				case n < 60:
					if !f.Do(f.owner(key), "HDEL", key, field[1]).IsError() {
						delete(fields, field)
					}
				default:
					if !f.Do(f.owner(key), "HSET", key, field[1], fields[field]+"x").IsError() {
						fields[field] += "x"
					}
				}
			}
			if move != nil {
				move.Activate()
				move.Finish()
			}
			for _, r := range replicas {
				for r.step(1000) > 0 {
				}
				want := maps.Clone(fields)
				maps.DeleteFunc(want, func(field [2]string, _ string) bool { return !r.selects(field[0]) })
				if !r.synced || !maps.Equal(r.fields, want) {
					t.Fatalf("seed %d, %v (synced: %v): got %v, want %v", seed, r.what, r.synced, r.fields, want)
				}
			}
		})
	}
}

// Old events that arrive with a slot must not push out newer ones, nor start a second life.
func TestMovedHistoryKeepsItsAge(t *testing.T) {
	run(t, 2, func(f *fixture) {
		for group := range 2 {
			f.Do(group, changesstate.Limits{Retention: 10, MaxBytes: 4000}.Command()...)
		}
		moving, local := f.keyIn(0, "moving"), f.keyIn(1, "local")
		f.follow("KEY", moving)
		for range 100 {
			f.do("SET %s v", moving)
		}
		old := f.follow("KEY", moving)
		f.do("SET %s last", moving)
		f.pass(8 * time.Second)
		recent := f.follow("KEY", local)
		f.do("SET %s v", local)
		f.Move(shardtest.SlotsOf(moving), 1)
		recent.want("set " + local + " v")
		f.pass(4 * time.Second)
		old.want("COMPACTED")
	})
}

// arrivingReplica is a group that the node starts to host after its first remote read. The new replica
// is behind that read until ReadIndex.
type arrivingReplica struct {
	shard.Cluster
	remoteGroup
	current, stale *commands.Engine
	engine         *commands.Engine
}

type remoteGroup = shard.Group

func (a *arrivingReplica) Group(int) shard.Group    { return a }
func (a *arrivingReplica) Engine() *commands.Engine { return a.engine }

func (a *arrivingReplica) View(ctx context.Context, cmds [][]byte) ([]resp.Reply, error) {
	a.engine = a.stale
	return a.remoteGroup.View(ctx, cmds)
}

func (a *arrivingReplica) ReadIndex(ctx context.Context) (int64, error) {
	a.engine = a.current
	return a.remoteGroup.ReadIndex(ctx)
}

func TestReplicaThatArrivesDuringACallIsConfirmed(t *testing.T) {
	run(t, 1, func(f *fixture) {
		w, stale := f.follow("KEY", "k"), commands.NewEngine(f.table, store.New(ring.SlotOf))
		f.do("SET k %s; SET k 2", strings.Repeat("x", 1<<20)) // two pages
		node := f.Node(nil)
		cluster := &arrivingReplica{Cluster: node, remoteGroup: node.Group(0), current: f.Engine(0), stale: stale}
		f.nodes = append(f.nodes, changes.New(changes.Config{Cluster: cluster, ClusterID: func() string { return "cluster" }}))
		if events, failure := w.nextAt(2); len(events) != 2 {
			t.Errorf("got %d events and %s", len(events), failure)
		}
	})
}
