package block

import (
	"fmt"
	"strings"
	"testing"
	"time"

	blockstate "coordd/commands/state/block"
	"coordd/internal/logcmd"
)

func TestSeparatedKeys(t *testing.T) {
	const group = "XGROUP CREATE %s g $ MKSTREAM"
	for _, c := range []struct{ setup, wait, feed, want string }{
		{"DEL %s", "BRPOP j k 0", "RPUSH %s x", " x"},
		{"DEL %s", "BLMPOP 0 2 j k LEFT COUNT 2", "RPUSH %s x y z", " x y"},
		{"DEL %s", "BZMPOP 0 2 j k MAX", "ZADD %s 1 m 2 n", " n 2"},
		{"XADD %s 1 f v", "XREAD BLOCK 0 STREAMS j k $ 1", "XADD %s 2 f v", " 2-0 f v"},
		{group, "XREADGROUP GROUP g c BLOCK 0 STREAMS j k > >", "XADD %s 1 f v", " 1-0 f v"},
	} {
		for i := range 8 {
			moved, fed, hosted := "jk"[i&1:][:1], "jk"[i>>1&1:][:1], i >= 4
			inRig(t, fmt.Sprintf("%s/move %s/feed %s/hosted=%v", c.wait, moved, fed, hosted), func(r *rig) {
				n := r.node("a")
				n.host(0, hosted)
				r.do(c.setup, "j")
				r.do(c.setup, "k")
				client := n.block(c.wait)
				r.move(1, moved)
				r.sleep(time.Second)
				client.expect("blocked")
				r.do(c.feed, fed)
				client.expect(fed + c.want)
			})
		}
	}
}

func TestDisplaced(t *testing.T) {
	inRig(t, "takes one item", func(r *rig) {
		n := r.node("a")
		c := n.block("BLPOP j k 0")
		n.hold(0)
		r.do("RPUSH k in-escrow")
		r.do("RPUSH j x")
		r.move(1, "k")
		n.resume(false, 0)
		c.expect("j x")
		r.expect("LRANGE k 0 -1", "in-escrow")
	})
	inRig(t, "is served in the order of its node", func(r *rig) {
		n := r.node("a")
		r.move(1, "k")
		var clients []*rigClient
		for range 8 {
			clients = append(clients, n.blockAcross("BLPOP j k 0"))
		}
		clients[0].leave()
		r.do("RPUSH k 1 2 3 4 5")
		for i, c := range clients[1:6] {
			c.expect(fmt.Sprint("k ", i+1))
		}
		r.do("RPUSH j 6 7")
		clients[6].expect("j 6")
		clients[7].expect("j 7")
	})
	for _, delay := range []time.Duration{confirmTouchedWithin / 2, 2 * confirmTouchedWithin} {
		inRig(t, fmt.Sprint("is woken by a group that answers in ", delay), func(r *rig) {
			n := r.node("a")
			r.move(1, "k")
			r.DelayReads(1, delay)
			c := n.blockAcross("BLPOP j k 0")
			r.sleep(10 * delay)
			r.do("RPUSH k x")
			r.sleep(10 * delay)
			c.expect("k x")
		})
	}
	inRig(t, "ends like any wait", func(r *rig) {
		n := r.node("a")
		timed, unblocked, gone := n.block("BLPOP j k 10"), n.block("BLPOP j k 0"), n.block("BLPOP j k 0")
		r.sleep(9 * time.Second)
		r.move(1, "k")
		unblocked.unblock()
		gone.leave()
		timed.expect("blocked")
		r.sleep(time.Second)
		timed.expect("nil")
		unblocked.expect("nil")
		r.do("RPUSH k x")
		r.expect("LLEN k", "1")
	})
	inRig(t, "queues again when its keys meet", func(r *rig) {
		n := r.node("a")
		c := n.block("BLMOVE j k LEFT LEFT 0")
		r.move(1, "j")
		r.move(1, "k")
		n.block("BLPOP j 1")
		r.do("RPUSH j x")
		c.expect("x")
	})
	inRig(t, "BLMOVE leaves the item", func(r *rig) {
		c := r.node("a").block("BLMOVE j k LEFT LEFT 0")
		r.move(1, "k")
		c.expect("blocked")
		r.do("RPUSH j x")
		c.expect("CROSSSLOT")
		r.expect("LLEN j", "1")
	})
	for _, streams := range []string{"k >", "j k > >"} {
		inRig(t, "CLAIM "+streams, func(r *rig) {
			n := r.node("a")
			r.do("XGROUP CREATE j g 0 MKSTREAM")
			r.do("XGROUP CREATE k g 0 MKSTREAM")
			r.do("XADD k 1 f v")
			r.do("XREADGROUP GROUP g slow STREAMS k >")
			c := n.block("XREADGROUP GROUP g c BLOCK 0 CLAIM 1000 STREAMS " + streams)
			r.move(1, "k")
			r.sleep(2 * time.Second)
			if !strings.HasPrefix(c.outcome(), "k 1-0 f v") {
				r.t.Fatal(c.outcome())
			}
		})
	}
}

func TestReaderFollowsItsStream(t *testing.T) {
	for name, change := range map[string]func(r *rig, n *rigNode, hosted bool){
		"no change": func(*rig, *rigNode, bool) {},
		"replica":   func(_ *rig, n *rigNode, hosted bool) { n.host(0, !hosted) },
		"move":      func(r *rig, _ *rigNode, _ bool) { r.move(1, "k") },
		"forgotten": func(r *rig, _ *rigNode, _ bool) { r.Do(0, logcmd.Forget, "a", "0") },
	} {
		for _, hosted := range []bool{false, true} {
			inRig(t, fmt.Sprint(name, "/hosted=", hosted), func(r *rig) {
				n := r.node("a")
				n.host(0, hosted)
				r.do("XADD k 1 f v")
				ahead, c := n.block("XREAD BLOCK 0 STREAMS k 2"), n.block("XREAD BLOCK 0 STREAMS k $")
				change(r, n, hosted)
				r.sleep(0)
				owner := n.Group(r.Map().Owner(blockstate.HomeSlot(n.blocker.table(), []string{"DEL", "k"})))
				owner.Propose(t.Context(), encodeLines("XADD k 2 f v", "DEL k"))
				r.sleep(0)
				c.expect("k 2-0 f v")
				large := strings.Repeat("v", blockstate.MaxKeptRead)
				r.do("XADD k 3 f %s", large)
				ahead.expect("k 3-0 f " + large)
			})
		}
	}
}
