package session

import (
	"strings"
	"testing"
	"testing/synctest"

	"coordd/commands/core"
	"coordd/frontend/block"
	"coordd/frontend/session/internal/output"
	"coordd/frontend/session/internal/txn"
	"coordd/resp"
	"coordd/store"
)

// retainingWire lets a session retain up to most bytes.
type retainingWire struct {
	*memoryWire
	most, retained int
}

func (w *retainingWire) Retain(bytes int) bool {
	if bytes <= w.most {
		w.retained = bytes
	}
	return bytes <= w.most
}

func TestWatchedKeysCountAgainstTheBudget(t *testing.T) {
	r := newBatchRig(t)
	w := &retainingWire{memoryWire: r.wire, most: 2 * (txn.ItemCost + 1)}
	r.tx.Budget = w
	r.expect(t, "WATCH a b a b\nWATCH c", "+OK|-"+txn.ErrTooManyWatched.Str+"|")
	if r.expect(t, "UNWATCH", "+OK|"); w.retained != 0 {
		t.Errorf("%d bytes are retained after UNWATCH", w.retained)
	}
	r.expect(t, "WATCH a c", "+OK|")
	if len(r.tx.Watched) != 2 {
		t.Errorf("watched: %v", r.tx.Watched)
	}
}

// largeBlocker answers every command at once with 300,000 bytes.
type largeBlocker struct{ calls int }

func (b *largeBlocker) wait(r block.Request) block.Outcome {
	r.Queued()
	b.calls++
	return block.Outcome{State: block.Served, Reply: resp.Bulk(strings.Repeat("\x00", 299999) + "x")}
}

func TestABlockingReadWaitsForReplyMemory(t *testing.T) {
	await := core.Group{Name: "list", Specs: []core.Spec{{
		Name: "await", Arity: 3, Flags: core.Read | core.Blocking, Keys: core.Keys{First: 1, Last: 1, Step: 1},
		Since: "1.0.0", Summary: "Waits.", Data: func(*store.Tx, []string) resp.Reply { return resp.Null },
	}}}
	for from, reads := range map[string]int{"0": 2, "$": 1} {
		synctest.Test(t, func(t *testing.T) {
			r, b := newBatchRig(t, await), &largeBlocker{}
			r.setWaiter(b.wait)
			other, got := r.handler.replies.Open(nil), make(chan string)
			other.Force(r.host.Budget())
			go func() { got <- r.serve("AWAIT k " + from) }()
			synctest.Wait()
			other.Release(other.Held())
			if <-got != bigReply || b.calls != reads || r.wire.most > 3*output.SendAt || r.replies.Held() > 0 {
				t.Errorf("from %s: %d reads, %d bytes unsent at once, %d still held", from, b.calls, r.wire.most, r.replies.Held())
			}
		})
	}
}
