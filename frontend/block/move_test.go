package block

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"coordd/internal/logcmd"
)

func TestMoveKeepsOrder(t *testing.T) {
	for _, c := range []struct{ setup, wait, feed, suffix string }{
		{"DEL k", "BLPOP k 0", "RPUSH k %d", "k %d"},
		{"DEL k", "BLMPOP 0 2 {k}2 k LEFT", "RPUSH k %d", "k %d"},
		{"DEL k", "BLMOVE k {k}2 LEFT RIGHT 0", "RPUSH k %d", "%d"},
		{"DEL k", "BZPOPMIN k 0", "ZADD k %d m", "k m %d"},
		{"DEL k", "RESERVE k w PX 60000 BLOCK 0", "LPUSH k %d", " %d 1"},
		{"XGROUP CREATE k g $ MKSTREAM", "XREADGROUP GROUP g c BLOCK 0 STREAMS k >", "XADD k %d f v", "k %d-0 f v"},
	} {
		inRig(t, c.wait, func(r *rig) {
			nodes := []*rigNode{r.node("a"), r.node("b")}
			r.do("%s", c.setup)
			r.move(1, "other")
			bystander := nodes[0].block("BLPOP other 0") // has the same place as the first waiter
			var clients []*rigClient
			for _, to := range []int{1, 2, 0} {
				clients = append(clients, nodes[1].block(c.wait), nodes[0].block(c.wait))
				r.move(to, "k")
			}
			for i, client := range clients {
				r.do(c.feed, i+1)
				if got := client.outcome(); !strings.HasSuffix(got, fmt.Sprintf(c.suffix, i+1)) {
					r.t.Fatalf("waiter %d got %q", i+1, got)
				}
			}
			r.do("RPUSH other x")
			bystander.expect("other x")
		})
	}
}

// Each way of ending a wait meets each state of a record at each step of a move.
func TestWaitEndsDuringMove(t *testing.T) {
	for _, state := range []string{"queued", "in escrow", "delivered"} {
		for _, end := range []string{"timeout", "unblock", "disconnect"} {
			for _, when := range []string{"released", "stale map", "moved"} {
				inRig(t, state+"/"+end+"/"+when, func(r *rig) { endDuringMove(r, state, end, when) })
			}
		}
	}
}

func endDuringMove(r *rig, state, end, when string) {
	n := r.node("a")
	first, second := n.block("BLPOP k 10"), r.node("b").block("BLPOP k 20")
	if when == "moved" {
		r.move(2, "other") // or learning of the groups would serve the client
	}
	n.hold(0, 1, 2)
	if state != "queued" {
		r.do("RPUSH k x")
	}
	if state == "delivered" {
		n.step(0)
	}
	at := func(step string) {
		if step == when {
			map[string]func(){"timeout": func() { r.sleep(10 * time.Second) }, "unblock": first.unblock, "disconnect": first.leave}[end]()
		}
	}
	thaw, finish := n.freezeMap(), r.release(1, "k")
	at("released")
	finish()
	r.move(2, "k")
	at("stale map")
	thaw()
	at("moved")
	n.resume(false, 2, 1, 0)
	r.sleep(time.Second)
	wantFirst, wantSecond := "k x", "nil"
	if state == "queued" {
		wantFirst = "nil"
	}
	if end == "disconnect" {
		wantFirst, wantSecond = "failed", wantFirst
	}
	first.expect(wantFirst)
	r.sleep(20 * time.Second)
	second.expect(wantSecond)
	r.expect("LLEN k", "0")
}

func TestMove(t *testing.T) {
	inRig(t, "the deadline stays", func(r *rig) {
		n := r.node("a")
		pop, read := n.block("BLPOP k 10"), n.block("XREAD BLOCK 10000 STREAMS k $")
		r.sleep(9 * time.Second)
		r.move(1, "k")
		pop.expect("blocked")
		r.sleep(time.Second)
		pop.expect("nil")
		read.expect("nil")
	})
	inRig(t, "a released slot refuses the first attempt", func(r *rig) {
		n := r.node("a")
		defer r.release(1, "k")()
		for _, hosted := range []bool{false, true} {
			n.host(0, hosted)
			for _, line := range []string{"BLPOP other k 0", "LOCK k o 1000 WAIT 0", "XREAD BLOCK 0 STREAMS k $", "XREAD BLOCK 0 STREAMS k 0"} {
				n.block(line).expect("WRONGGROUP")
			}
		}
	})
	inRig(t, "the source is down and its effects are late", func(r *rig) {
		n := r.node("a")
		first, second := n.block("BLPOP k 0"), n.block("BLPOP k 5")
		n.hold(0)
		r.move(1, "k")
		r.Fail(0, errNowhere)
		r.do("RPUSH k x")
		first.expect("k x")
		r.sleep(5 * time.Second)
		second.expect("nil")
	})
	inRig(t, "a gap hides the grant and later moves", func(r *rig) {
		n := r.node("a")
		r.move(2, "k")
		r.do("LOCK k holder 60000")
		c := n.block("LOCK k next 60000 WAIT 0")
		n.hold(0, 1, 2)
		r.move(1, "k")
		r.expect("UNLOCK k holder", "1")
		r.move(0, "k")
		n.resume(true, 2, 1, 0)
		c.expect(r.do("LOCK k next 60000"))
	})
	inRig(t, "escrows unwind in the destination", func(r *rig) {
		a, b := r.node("a"), r.node("b")
		r.move(1, "other")
		first, second := a.block("BLMOVE k {k}2 LEFT RIGHT 0"), b.block("BLPOP k 0")
		a.hold(0, 1)
		r.do("RPUSH k x y z")
		r.move(1, "k")
		r.expect("LRANGE k 0 -1", "z")
		second.expect("blocked")
		first.leave()
		second.expect("k x")
		r.expect("LRANGE k 0 -1", "y z")
		r.expect("EXISTS {k}2", "0")
	})
	inRig(t, "a returned member keeps its expiry", func(r *rig) {
		n := r.node("a")
		r.move(1, "other")
		r.Engine(1).AdjustClocks(50_000, 0)
		c := n.block("BZPOPMIN k 0")
		n.hold(0, 1)
		r.do("ZADD {k}2 1 m")
		r.expect("EXPIREMEMBER {k}2 m 100", "1")
		r.do("RENAME {k}2 k")
		r.move(1, "k")
		c.leave()
		r.sleep(99 * time.Second)
		r.expect("ZCARD k", "1")
		r.sleep(2 * time.Second)
		r.expect("ZCARD k", "0")
	})
}

func TestNodeFailsDuringMove(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		inRig(t, fmt.Sprint("restarts=", restarts), func(r *rig) {
			a := r.node("a")
			a.block("BLPOP k 0")
			next := r.node("b").block("BLPOP k 0")
			a.crash()
			r.do("RPUSH k x")
			finish := r.release(1, "k")
			r.Do(0, logcmd.Forget, "a", "0")
			if restarts {
				r.node("a") // both groups forget the old start before its record arrives
			}
			if finish(); !restarts && Knows(r.Engine(1), "a", false) {
				r.Do(1, logcmd.Forget, "a", "0")
			}
			r.sleep(0)
			next.expect("k x")
		})
	}
	inRig(t, "only silent", func(r *rig) {
		n := r.node("a")
		c := n.block("BLPOP k 0")
		n.hold(0)
		r.Do(0, logcmd.Forget, "a", "0")
		finish := r.release(1, "k")
		n.resume(false, 0)
		finish()
		r.do("RPUSH k x")
		c.expect("k x")
	})
}

func TestLockWaitersMove(t *testing.T) {
	inRig(t, "order and tokens", func(r *rig) {
		n := r.node("a")
		r.do("LOCK k upgrader 60000 SHARED")
		token := r.do("LOCK k reader 60000 SHARED")
		first, second := n.block("LOCK k first 60000 WAIT 0"), n.block("LOCK k second 60000 WAIT 0")
		firstAgain, upgrader := n.block("LOCK k first 60000 WAIT 0"), n.block("LOCK k upgrader 60000 WAIT 0")
		r.move(1, "k")
		r.expect("LOCK k reader 60000 SHARED", token)
		r.expect("LOCK k newcomer 60000 SHARED", "nil")
		first.leave()
		for i, next := range []*rigClient{upgrader, firstAgain, second} {
			r.move(i%2, "k")
			next.expect("blocked")
			r.expect("UNLOCK k "+[]string{"reader", "upgrader", "first"}[i], "1")
			if parseDecimal(next.outcome()) <= parseDecimal(token) {
				r.t.Fatalf("grant %d is %s, after token %s", i, next.outcome(), token)
			}
			token = next.outcome()
		}
	})
	inRig(t, "the lease expires in transit", func(r *rig) {
		n := r.node("a")
		r.do("LOCK k holder 1000")
		c := n.block("LOCK k next 60000 WAIT 0")
		finish := r.release(1, "k")
		r.sleep(2 * time.Second)
		r.do("SET other 1")
		c.expect("blocked")
		finish()
		r.sleep(2 * time.Second)
		r.expect("LOCK k newcomer 1000", "nil")
		c.expect(r.do("LOCK k next 60000"))
	})
	inRig(t, "a merge reveals a deadlock", func(r *rig) {
		n := r.node("a")
		r.move(1, "k")
		r.do("LOCK j x 60000")
		r.do("LOCK k y 60000")
		x, y := n.block("LOCK k x 60000 WAIT 0"), n.block("LOCK j y 60000 WAIT 0")
		r.move(0, "k")
		x.expect("DEADLOCK")
		r.do("UNLOCK j x")
		y.expect(r.do("LOCK j y 60000"))
	})
}
