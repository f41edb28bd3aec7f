package block

import (
	"testing"
	"testing/synctest"
	"time"
)

// holdProposals cuts a node off once its clients have enrolled.
func (w *world) holdProposals(n *node) {
	time.Sleep(soon)
	w.set(n, func(n *node) { n.cut = true })
}

// The claim is delayed, as by a failover, and the client leaves meanwhile.
func TestGoneWhileClaiming(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.nodes[0]
		gone := w.block(n, "BLPOP k 0")
		w.holdProposals(n)
		w.do("RPUSH", "k", "x")
		w.set(n, (*node).install)
		synctest.Wait()
		gone.leave()
		synctest.Wait()
		w.set(n, func(n *node) { n.cut = false })
		w.block(w.nodes[1], "BLPOP k 0").expect(t, "k x")
	})
}

func TestUnblockIsOrderedWithPushes(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.nodes[0]
		before, after := w.block(n, "BLPOP k 0"), w.block(n, "BLPOP l 0")
		time.Sleep(soon)
		w.do("RPUSH", "k", "x")
		if n.blocker.Unblock(before.c.ID(), false) || !n.blocker.Unblock(after.c.ID(), false) {
			t.Error("want only the client without an element to be unblocked")
		}
		w.do("RPUSH", "l", "y")
		if got := w.do("LLEN", "l").Int; got != 1 {
			t.Errorf("LLEN = %d, want 1", got)
		}
		before.expect(t, "k x")
		after.expect(t, "nil")
	})
}

func TestReaderSeesEachCommand(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		b := w.block(w.nodes[0], "XREAD BLOCK 0 STREAMS s 0")
		time.Sleep(soon)
		w.set(b.n, func(*node) { w.append(encodeLines("XADD s 1-1 f v", "XADD s 2-1 f v", "DEL s")) })
		b.expect(t, "s 1-1 f v")
	})
}

// "$" lies between the writes that the node proposed before and after the XREAD.
func TestReaderPosition(t *testing.T) {
	for _, bySnapshot := range []bool{false, true} {
		inWorld(t, func(t *testing.T, w *world) {
			n := w.nodes[0]
			w.holdProposals(n)
			b := w.block(n, "XREAD BLOCK 0 STREAMS s $")
			synctest.Wait()
			w.set(n, func(n *node) {
				p, writes := n.queue[0], encodeLines("XADD s 1-1 f old", "XADD s 2-1 f new")
				n.queue, n.cut = nil, false
				p.done <- w.append([][]byte{writes[0], p.cmds[0], writes[1]})[1:]
				if bySnapshot {
					n.install()
				} else {
					w.append(encodeLines("DEL s"))
				}
			})
			b.expect(t, "s 2-1 f new")
		})
	}
}

// A reader on a lagging node sees what is written after a flush, but nothing deleted before.
func TestFlushStartsReaders(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.nodes[0]
		w.holdProposals(n)
		w.set(n, func(*node) { w.append(encodeLines("coordd.position n2 1 99", "XADD s 1-1 f old", "DEL s")) })
		b := w.block(n, "XREAD BLOCK 0 STREAMS s 0")
		synctest.Wait()
		n.blocker.Flush()
		n.blocker.Flush()
		synctest.Wait()
		w.set(n, func(n *node) {
			if len(n.queue) != 2 {
				t.Fatalf("%d proposals, want the read and one position", len(n.queue))
			}
			p := n.queue[1]
			n.queue, n.cut = n.queue[:1], false
			p.done <- w.append(append(p.cmds, encodeLines("XADD s 2-1 f new", "DEL s")...))[:1]
		})
		b.expect(t, "s 2-1 f new")
	})
}

// The entry commits before the timeout, but the reader's node applies it after.
func TestReaderCatchesUpAtTimeout(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		b, pastTimeout := w.block(w.nodes[0], "XREAD BLOCK 1000 STREAMS s $"), time.After(1001*time.Millisecond)
		w.holdProposals(b.n)
		w.do("XADD", "s", "1-1", "f", "v")
		<-pastTimeout
		w.set(b.n, func(n *node) { n.cut = false })
		b.expect(t, "s 1-1 f v")
	})
}
