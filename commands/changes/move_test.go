package changes_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands/shard/shardtest"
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
