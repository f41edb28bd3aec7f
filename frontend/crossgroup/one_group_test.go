package crossgroup

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

const held = "WRONGGROUP a transaction holds"

// delaySteps lets time pass before each step of a node.
func (n *node) delaySteps(d time.Duration) {
	n.on(func(_ string, _ int, apply func() ([][]byte, error)) ([][]byte, error) {
		time.Sleep(d)
		return apply()
	})
}

func TestOneTTLIsOneDeadline(t *testing.T) {
	for _, line := range []string{
		"SET @ak 1 PX 900 ; SET @ck 1 PX 900", "MSETEX 2 @ak 1 @ck 1 PX 900", "ONCE 1 PSETEX @ak 900 1 ; PSETEX @ck 900 1",
		"SADD @ak m ; SADD @ck m ; PEXPIRE @ak 900 ; PEXPIRE @ck 900", "LOCK @ak me 900 ; LOCK @ck me 900",
		`EVAL "redis.call('psetex',KEYS[1],900,1) redis.call('psetex','@ck',900,1)" 2 @ak @b`,
	} {
		inRig(t, line, func(r *rig) {
			r.delaySteps(7 * time.Millisecond)
			r.run(line)
			if a, c := r.plain("PEXPIRETIME @ak"), r.plain("PEXPIRETIME @ck"); a != c || a[0] == '-' {
				r.Errorf("deadlines %s and %s", a, c)
			}
		})
	}
}

func TestClockStepDoesNotShortenATransactionsTTL(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.holding("LOCK @alock me 900 ; INCR @bn", func() { r.cluster.Engine(0).AdjustClocks(0, 60_000) })
		r.expect("PTTL @alock", "900")
	})
}

func TestNoTransactionSeesHalfAnExpiry(t *testing.T) {
	for _, line := range []string{"DEL @ak @ck", "ONCE 1 DEL @ak @ck", `EVAL "return redis.call('del',KEYS[1],KEYS[2])" 2 @ak @ck`} {
		inRig(t, line, func(r *rig) {
			r.check("MSETEX 2 @ak 1 @ck 1 PX 5", "1")
			r.on(func(_ string, group int, apply func() ([][]byte, error)) ([][]byte, error) {
				time.Sleep(time.Duration(group) * 5 * time.Millisecond)
				return apply()
			})
			r.check(line, "0")
		})
	}
}

func TestReadsPassAReadersHold(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.plain("SET @ak 1 ; SET @ashort 1 PX 100")
		r.holding("MGET @ak @ashort ; QUEUEINFO @bq", func() {
			other := r.newNode()
			if other.check("MGET @ak @ck", "[1 nil]"); other.logged > 0 {
				r.Error("a read used the log")
			}
			r.expect("GET @ashort", "1")
			r.expect("INCR @ak", held)
			r.pass(time.Second)
			r.expect("GET @ashort", held)
		})
		r.holding("INCR @ak ; INCR @bk", func() { r.expect("GET @ak", held) })
	})
}

func TestKeyspaceCommandsAreAtomic(t *testing.T) {
	for _, line := range []string{"SWAPDB 0 1", "FLUSHDB", "FLUSHALL", "INCR @bn ; DBSIZE"} {
		inRig(t, line, func(r *rig) {
			r.plain("LOCK @alock me 500")
			resume := r.pauseAt(logcmd.TxnDecide)
			reply := r.start(line)
			r.restart()
			r.pass(time.Second)
			for _, plain := range []string{"GET @ak", "SET @bk 1", "INCR @ck ; INCR @ck", "LOCK @alock rival 500", "coordd.wait node 1 1 BLPOP @al 0"} {
				r.expect(plain, held)
			}
			if keys, _ := r.cluster.Engine(0).Keys(0); keys != 1 {
				r.Error("a lock has expired while nobody could renew it")
			}
			placed := false
			go func() {
				place, err := r.Await(context.Background(), time.Now(), 1, core.HoldName("k"))
				placed = err == nil
				place.Leave()
			}()
			if synctest.Wait(); placed {
				r.Error("a plain command does not wait for the hold")
			}
			resume()
			reply()
			if synctest.Wait(); !placed {
				r.Error("a plain command still waits")
			}
			r.expect("SET @bk 1", "OK")
		})
	}
	inRig(t, "a read between two swaps", func(r *rig) {
		r.run("MSET @ak 1 @ck 1")
		n, views := r.newNode(), 0
		n.beforeView = func(int) {
			if views++; views == 1 {
				r.run("SWAPDB 0 1")
				r.run("SWAPDB 0 1")
			}
		}
		if n.check("MGET @ak @ck", "[1 1]"); views != 2 {
			r.Errorf("%d attempts, want 2", views)
		}
	})
}

func TestManyKeysHoldTheirGroups(t *testing.T) {
	var keys strings.Builder
	for i := range manyKeys + 1 {
		fmt.Fprint(&keys, " k", i)
	}
	for line, want := range map[string]string{"DEL": "1", "ONCE 1 UNLINK": "1", "INCR @an ; MGET": "[1 [nil nil 7 nil", "SUNIONSTORE @ad": "WRONGTYPE"} {
		inRig(t, line, func(r *rig) {
			r.run("SET k2 7")
			resume := r.pauseAt(logcmd.TxnDecide)
			reply := r.start(line + keys.String())
			r.cluster.Engine(0).Inspect(0, func(tx *store.Tx) {
				if n := tx.On(store.Transactions).Len(); n > 5 {
					r.Errorf("%d queues", n)
				}
			})
			r.expect("SET @ak 1", held)
			resume()
			if got := reply(); !strings.HasPrefix(got, want) {
				r.Errorf("got %.60s, want %s", got, want)
			}
			r.expect("SET @ak 1", "OK")
		})
	}
}

func TestScriptsReachTheirKeys(t *testing.T) {
	for body, want := range map[string]string{
		"local n=0 for i=1,40 do n=n+redis.call('get','item'..i) end return n":            "820",
		"return redis.call('hset','job'..redis.call('spop','@aready'),'state','running')": "1",
		"return redis.call('hset','event'..redis.call('xadd','@as','*','f','v'),'f','v')": "1",
	} {
		inRig(t, body, func(r *rig) {
			for i := range 1000 {
				r.plain(fmt.Sprint("SADD @aready ", i))
				if i <= 40 {
					r.run(fmt.Sprint("SET item", i, " ", i))
				}
			}
			r.delaySteps(20 * time.Millisecond)
			began := time.Now()
			r.check(`EVAL "`+body+`" 2 @a @b`, want)
			if steps := time.Since(began) / (20 * time.Millisecond); want == "1" && steps > 5 {
				r.Errorf("%d steps for one undeclared key", steps)
			}
		})
	}
}

func TestNeighboursCostNoLock(t *testing.T) {
	inRig(t, "copies do not expire", func(r *rig) {
		r.plain("LOCK @alock me 500")
		var reply func() string
		r.holding("INCR @bn ; INCR @cn", func() {
			reply = r.newNode().start(`EVAL "return redis.call('exists',KEYS[1])" 2 @alock @bn`)
			r.expect("LOCK @alock me 500", held)
			r.pass(1500 * time.Millisecond)
		})
		if r.pass(10 * time.Millisecond); reply() != "1" {
			r.Error("the script did not see the lock")
		}
		r.expect("LOCK @alock me 500", "1")
	})
	inRig(t, "a slow script postpones expiry in every group", func(r *rig) {
		r.plain("LOCK @clock me 500")
		eval := r.table.Lookup("eval")
		run := eval.Data
		eval.Data = func(tx *store.Tx, args []string) resp.Reply {
			time.Sleep(3 * time.Second)
			return run(tx, args)
		}
		r.check(`EVAL "return 1" 2 @ak @bk`, "1")
		r.expect("LOCK @clock rival 500", "nil")
		r.pass(time.Second)
		r.expect("LOCK @clock rival 500", "2")
	})
}

func TestLargeValuesAreNotCopied(t *testing.T) {
	for _, c := range []struct{ add, call, read, want string }{
		{"'rpush',k,v", "'lpop',k", "LLEN", "299"},
		{"'hset',k,i,v", "'hdel',k,1", "HLEN", "299"},
		{"'sadd',k,i..v", "'spop',k", "SCARD", "299"},
		{"'zadd',k,i,i..v", "'zpopmin',k", "ZCARD", "299"},
		{"'xadd',k,i,'f',v", "'xadd',k,'*','f','v'", "XLEN", "301"},
		{"'append',k,v", "'append',k,'x'", "STRLEN", "18000001"},
	} {
		inRig(t, c.call, func(r *rig) {
			r.expect(`EVAL "local k,v=KEYS[1],('v'):rep(60000) for i=1,300 do redis.call(`+c.add+`) end return redis.call('pexpire',k,9000)" 1 @ak`, "1")
			script := `"local k=KEYS[1] redis.call(` + c.call + `) redis.call('incr',KEYS[2]) `
			r.check("EVAL "+script+`redis.call('flushdb')" 2 @ak @bn`, "ERR This command concerns all groups")
			r.check("EVAL "+script+`return redis.call('pttl',k)" 2 @ak @bn`, "9000")
			r.check(`EVAL_RO "return redis.call('`+c.read+`',KEYS[1])" 2 @ak @bn`, c.want)
			r.expect(c.read+" @ak ; PTTL @ak", "["+c.want+" 9000]")
		})
	}
}

func TestTicketsRiseAfterAPoolChangesGroups(t *testing.T) {
	for _, line := range []string{"RENAME @ak @ck", "COPY @ak @ck"} {
		for _, version := range []int{features.Oldest, features.Latest} {
			inRig(t, fmt.Sprint(line, version), func(r *rig) {
				r.version = version
				r.cluster.Engine(0).SkipTokens(100)
				r.plain("SADD @ak m")
				r.expect("PICK @ak LEAST", "[m 101]")
				r.run(line)
				r.expect("PICK @ck LEAST", "[m 102]")
				r.restart()
			})
		}
	}
}

func TestKeylessReadsBesideCopiesSeeTheGroup(t *testing.T) {
	inRig(t, "FUNCTION LIST", func(r *rig) {
		r.cluster.Do(0, "FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() end)")
		r.check("COPY @ak @ck ; FUNCTION LIST", "[0 [[library_name lib")
		r.check("SUNION @ak @ck ; FUNCTION LIST", "[[] [[library_name lib")
	})
}
