package move

import (
	"testing"

	movestate "coordd/commands/state/move"
	"coordd/internal/slots"
)

func TestDeadlinesWhileIndexesMerge(t *testing.T) {
	w := newWorld(t)
	w.a.expect("SET b v PX 5000", "+OK")
	w.move(w.a, w.b, slots.Range(3300, 3300))
	w.a.repeat(1500, "SET {m}# v PX 100")
	w.move(w.a, w.b, moving)
	if total := w.b.engine.TotalTTL(0, w.now+w.b.ahead); total < 150_000 || total > 200_000 {
		t.Errorf("total TTL %v", total)
	}
	w.b.checkpoint()
	w.b.repeat(100, "PERSIST {m}#")
	w.b.expectArgs("-ERR", "EVAL", "for i=0,1499 do redis.call('DEL','{m}'..i) end string.rep('x',2^31-1)", "1", "{m}")
	w.now += 100
	for _, want := range []string{":501", ":101"} { // an entry expires 1000
		if got := w.b.everywhere("DBSIZE"); got != want {
			t.Errorf("DBSIZE %s, want %s", got, want)
		}
		w.b.checkpoint()
	}
}

func TestTransferOutpacesWriters(t *testing.T) {
	w := newWorld(t)
	w.a.repeat(6000, "RPUSH {m} #")
	var paused int
	w.before = func(_ *group, step string) error {
		switch step {
		case movestate.StepLoad:
			w.a.repeat(1200, "RPUSH {m} #") // more than a chunk
		case movestate.StepRelease:
			paused = len(w.b.steps)
		}
		return nil
	}
	w.move(w.a, w.b, moving)
	if n := len(w.b.steps) - paused; n > lastChunks {
		t.Errorf("%d commands during the pause", n)
	}
}

func TestInvalidMoves(t *testing.T) {
	for _, c := range []struct {
		want error
		plan func(w *world) *Move
	}{
		{movestate.ErrUnrestricted, func(w *world) *Move { return w.plan(w.a, w.group(0), moving) }},
		{movestate.ErrOwner, func(w *world) *Move { return w.plan(w.b, w.a, moving) }},
		{movestate.ErrOwner, func(w *world) *Move { return w.plan(w.b, w.b, moving) }},
		{movestate.ErrBusy, func(w *world) *Move {
			w.must(w.plan(w.a, w.b, moving).Transfer(t.Context()))
			return w.plan(w.b, w.a, moving)
		}},
		{movestate.ErrBusy, func(w *world) *Move {
			w.must(w.plan(w.a, w.b, moving).Transfer(t.Context()))
			return w.plan(w.a, w.b, slots.Range(0, 1))
		}},
	} {
		if err := c.plan(newWorld(t)).Transfer(t.Context()); err == nil || err.Error() != c.want.Error() {
			t.Errorf("got %v, want %v", err, c.want)
		}
	}
}

func TestDamagedChunkEndsTheAttempt(t *testing.T) {
	w := newWorld(t)
	w.a.expect("SET {m} 1", "+OK")
	m := w.plan(w.a, w.b, moving)
	w.once(movestate.StepLoad, func() error {
		w.b.apply((&movestate.Request{Position: movestate.Position{ID: m.ID, Attempt: 1}}).Encode(movestate.StepLoad, "\x05\x00"))
		return nil
	})
	if m.Transfer(t.Context()) == nil {
		t.Fatal("the attempt succeeded")
	}
	w.must(m.Transfer(t.Context()))
	w.b.expect("GET {m}", "$1 1")
}
