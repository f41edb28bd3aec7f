package shards

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/store"
)

// note is an effect for the node that it names.
type note string

func (n note) EffectName() string                    { return "note" }
func (n note) EffectNode() string                    { return string(n) }
func (n note) AppendBinary(b []byte) ([]byte, error) { return append(b, n...), nil }

// receiver is the node "me" with one group.
type receiver struct {
	*group
	t   *testing.T
	got []commands.Effects
}

func newReceiver(t *testing.T) *receiver {
	c := New()
	r := &receiver{group: &c.groups[0], t: t}
	c.self = "me"
	c.SetPlaced(1)
	c.Configure(Config{
		Deliver:       func(_ int, e *commands.Effects) { r.got = append(r.got, *e) },
		Decoders:      Decoders{"note": func(b []byte) (any, error) { return note(b), nil }},
		EngineChanged: func(int) {}, Log: slog.New(slog.DiscardHandler),
	})
	return r
}

// ask reads a page now, and returns the function that receives it.
func (r *receiver) ask(h *history, limit int) func() {
	from := r.position()
	p, err := r.cluster.cfg.Decoders.page(h.read("me", from, limit))
	if err != nil {
		r.t.Fatal(err)
	}
	return func() { r.receive(p, from) }
}

func (r *receiver) expect(want ...commands.Effects) {
	r.t.Helper()
	if !reflect.DeepEqual(r.got, want) {
		r.t.Fatalf("got %.40v, want %.40v", r.got, want)
	}
}

func TestEffectsArriveOnceWhileSourcesChange(t *testing.T) {
	for seed := range uint64(100) {
		random, r := rand.New(rand.NewPCG(seed, 0)), newReceiver(t)
		r.WantTouched()
		r.startTouching()
		log := make([]commands.Effects, 60)
		for i := range log {
			e, text, kind := &log[i], strconv.Itoa(i), random.IntN(3)
			e.Index, e.Now = uint64(i+1), int64(i)
			if kind != 0 {
				e.Emitted = []any{core.Message{Channel: "c", Payload: text, Shard: true, Author: "a"}, core.Event{Class: 4, Name: "n", DB: 2, Key: text, Author: "b"}}
			}
			if kind != 1 {
				e.Touched = []store.Touch{{DB: 15, Key: text, Author: "a", Expired: true, ExpiredMembers: 3}, {All: true}}
			}
		}
		var leaders [2]history
		late := []func(){func() {}}
		for r.delivered < uint64(len(log)) {
			leader, local := &leaders[random.IntN(2)], r.replica.Load()
			switch step := random.IntN(40); {
			case step < 10 && int(leader.last) < len(log):
				leader.add(&log[leader.last], 0, emittedBytes)
			case step < 14:
				late = append(late, r.ask(leader, random.IntN(500)))
			case step < 18:
				late[random.IntN(len(late))]()
			case local == nil:
				r.replica.Store(&replica{})
			case step == 18:
				r.cluster.Drop(1)
			case step < 23:
				r.adopt(local)
			case int(local.history.last) < len(log):
				r.applied(local, &log[local.history.last])
			}
			if source := r.source.Load(); source != nil && source.history.last < r.delivered {
				t.Fatalf("seed %d: the engine is behind the effects", seed)
			}
		}
		r.expect(log...)
	}
}

func TestNodeGetsOnlyWhatConcernsIt(t *testing.T) {
	var h history
	r, ready := newReceiver(t), h.watch("me", cursor{})
	touched := []store.Touch{{Key: "written"}, {Key: "gone", Expired: true}}
	h.add(&commands.Effects{Index: 1, Touched: touched, Emitted: []any{note("other"), "not portable"}}, 0, emittedBytes)
	select {
	case <-ready:
		t.Fatal("the poll was woken")
	default:
	}
	h.add(&commands.Effects{Index: 2, Touched: touched, Emitted: []any{note("other"), note("me")}}, core.ExpiredEvents, emittedBytes)
	<-ready
	r.ask(&h, pageBytes)()
	r.expect(commands.Effects{Index: 2, Touched: touched[1:], Emitted: []any{note("me")}})
}

func TestHistoryOverflow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h history
		megabyte := strings.Repeat("x", 1<<20)
		r := newReceiver(t)
		r.WantTouched()
		r.startTouching()
		for range 4 {
			h.add(&commands.Effects{Index: h.last + 1, Touched: []store.Touch{{Key: megabyte}}, Emitted: []any{note("me")}}, 0, emittedBytes)
		}
		if r.ask(&h, emittedBytes)(); len(r.got) != 5 || !r.got[0].Touched[0].All {
			t.Fatalf("lost keys must flush caches and keep the messages: %.40v", r.got)
		}
		for range 40 {
			h.add(&commands.Effects{Index: h.last + 1, Emitted: []any{core.Message{Payload: megabyte}}}, 0, emittedBytes)
		}
		r.got = nil
		r.ask(&h, pageBytes)()
		time.Sleep(2 * historyAge)
		h.expire(historyAge, 0)
		r.ask(&h, pageBytes)()
		r.expect(commands.Effects{Restored: true})
		if left := h.emitted.bytes + h.touched.bytes; left != 0 {
			t.Errorf("%d bytes remain", left)
		}
	})
}

func TestBatcherCombinesWaitingRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sizes := make(chan int, 10)
		b := batcher[int, int]{send: func(ctx context.Context, requests []int) ([]int, error) {
			sizes <- len(requests)
			wait.Sleep(ctx, time.Second)
			return requests, ctx.Err()
		}}
		b.large.Store(true) // so that no third batch overlaps
		for i := range 9 {
			go func() {
				if got, err := b.do(t.Context(), i, 1); got != i || err != nil {
					t.Errorf("request %d: got %d, %v", i, got, err)
				}
			}()
			synctest.Wait()
		}
		ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancel()
		if _, err := b.do(ctx, 0, 1); !errors.Is(err, raftfsm.ErrUnavailable) {
			t.Errorf("after a timeout: %v", err)
		}
		time.Sleep(time.Minute)
		if got := []int{<-sizes, <-sizes, <-sizes}; !slices.Equal(got, []int{1, 1, 8}) {
			t.Errorf("batch sizes %v", got)
		}
	})
}

func TestBatchesToAFarLeaderOverlap(t *testing.T) {
	const roundTrip = time.Second
	synctest.Test(t, func(t *testing.T) {
		b := batcher[int, int]{send: func(_ context.Context, requests []int) ([]int, error) {
			time.Sleep(roundTrip)
			return requests, nil
		}}
		for i := range maxOverlapping + 1 {
			go func() {
				began := time.Now()
				_, err := b.do(t.Context(), i, 1)
				if queued := time.Since(began) > roundTrip*11/10; err != nil || queued != (i == maxOverlapping) {
					t.Errorf("request %d took %v: %v", i, time.Since(began), err)
				}
			}()
			time.Sleep(roundTrip / 100)
		}
		time.Sleep(time.Minute)
	})
}

func TestLargeRecordKeepsItsPredecessor(t *testing.T) {
	const limit = 1 << 10
	var rs records
	for i, c := range []struct{ size, kept int }{{1, 1}, {5 * limit, 2}, {5 * limit, 2}, {5 * limit, 2}} {
		if rs.add(record{index: uint64(i + 1), data: make([]byte, c.size)}, limit); len(rs.list) != c.kept {
			t.Errorf("record %d: %d are kept, want %d", i+1, len(rs.list), c.kept)
		}
	}
}

func TestHistoryShrinksToItsShareAfterABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const share = 100_000
		c, r := New(), &replica{}
		c.groups[0].replica.Store(r)
		h := &r.history
		for range 1000 {
			h.add(&commands.Effects{Index: h.last + 1, Emitted: []any{core.Message{Payload: strings.Repeat("x", 1000)}}}, 0, burstBytes)
		}
		time.Sleep(minHistoryAge) // the longest that a reader may lag
		c.LimitHistory(share, share)
		if h.emitted.lost != 0 {
			t.Errorf("%d recent messages are lost", h.emitted.lost)
		}
		time.Sleep(time.Second) // until the next call
		c.LimitHistory(share, 20*share)
		if h.emitted.lost != 0 {
			t.Errorf("%d messages are lost, although the node has room", h.emitted.lost)
		}
		c.LimitHistory(share, share)
		if size := h.size(); size > share || size < share*9/10 {
			t.Errorf("%d bytes remain, want nearly %d", size, share)
		}
	})
}
