package crossgroup

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/shard/shardtest"
	"coordd/internal/logcmd"
	"coordd/ring"
	"coordd/store"
)

var oneGroupScripts = map[string]string{
	"strings": `MSET @a1 x @b1 y @a1 z
			MGET @a1 @b1 @c1 @a1
			MSETNX @c1 1 @b1 2
			MSETNX @c1 1 @b2 2
			MSET @a1 x @b1
			MSETEX 2 @a1 v @c9 w XX EX 50
			MSETEX 2 @a1 v @c1 w XX EX 50
			MSETEX 2 @a7 v @c7 w NX EX 0
			LOCK @block me 5000
			MSET @a1 new @block v
			EXISTS @a1 @b1 @a1 @cnone
			DEL @a1 ; MSETNX @a1 1 @c5 2 ; GET @a1
			BITOP XOR @cx @a1 @b1
			LCS @a1 @b1
			DEL @a1 @b1 @a1 @cnone`,
	"keys": `SET @a1 x EX 100
			RENAME @a1 @b1
			RENAME @a1 @b1
			HSET @ch f 1 g 2
			HEXPIRE @ch 70 FIELDS 1 f
			RENAMENX @ch @b1
			COPY @ch @ah DB 1
			COPY @ch @b1 REPLACE
			HTTL @b1 FIELDS 2 f g
			DBSIZE ; KEYS @c* ; SET @cnew 1 ; DBSIZE
			SWAPDB 0 1 ; RANDOMKEY
			FLUSHALL ; RANDOMKEY ; SET @b1 1`,
	"lists": `RPUSH @al 1 2 3 4 5
			LMOVE @al @bl LEFT RIGHT
			RPOPLPUSH @al @bl
			BLMOVE @bl @cl right left 0
			LMOVE @cnone @al LEFT LEFT
			LMOVE @al @bl UP DOWN
			BRPOPLPUSH @al @bl -1
			SET @cs x
			LMOVE @al @cs LEFT LEFT
			LMOVE @cs @al LEFT LEFT
			LMPOP 3 @cnone @bl @al LEFT COUNT 5
			BLPOP @bl @cs @al 0
			BRPOP @bl @cnone 0
			LPUSH @al 9 ; RPOPLPUSH @al @bl ; LLEN @bl
			MSET w2 5 w3 4 w9 3
			SORT @al BY w* GET w* GET # STORE @csorted`,
	"sets": `SADD @as 1 2 3
			SMOVE @as @bs 1
			SMOVE @as @bs 7
			SET @cx x
			SMOVE @as @cx 7
			SMOVE @anone @cx 7
			SUNIONSTORE @cu @as @bs
			SINTERCARD 2 @as @cu
			ZADD @bz 1 m 2 n
			ZUNIONSTORE @az 2 @bz @cu WEIGHTS 2 1
			ZMPOP 2 @cnone @az MAX
			BZPOPMIN @cnone @bz 0
			PFADD @ap a b
			PFMERGE @bp @ap @cnone
			PFCOUNT @ap @bp`,
	"streams": `XADD @as 1 f v ; XADD @bs 2 f v ; XGROUP CREATE @as g 0
			XREAD STREAMS @as @cs @bs 0 0 0
			XREAD STREAMS @as @bs 5 5
			XREADGROUP GROUP g me STREAMS @as @bs > >
			XGROUP CREATE @bs g 0
			XREADGROUP GROUP g me STREAMS @as @bs > >
			XREADGROUP GROUP g me STREAMS @as @bs 0-5 1-1
			EVAL "return redis.call('xack',KEYS[1],'g',1)+redis.call('xack',KEYS[2],'g',2)" 2 @as @bs
			XPENDING @as g ; XPENDING @bs g`,
	"scripts": `EVAL "for _,k in ipairs(ARGV) do redis.call('incr',k) end return 1" 0 @a1 @b1 @c1
			EVAL "redis.call('incr',KEYS[1]) redis.call('lpush',KEYS[2],1)" 2 @a1 @b1
			EVAL "redis.call('select',1) redis.call('set',KEYS[1],redis.call('publish',KEYS[2],'hi'))" 2 @a1 @cchannel
			EVAL "redis.call('set','@bgone',1) return redis.call('del','@bgone')" 1 @a1
			EVAL_RO "return redis.call('get','@c1')" 1 @a1
			EVALSHA ffffffffffffffffffffffffffffffffffffffff 2 @a1 @b1
			FUNCTION LOAD "#!lua name=l¶redis.register_function('F',function(k) return redis.call('incr',k[2]) end)"
			FCALL f 2 @a1 @c1
			INCR @c1 ; EVAL "return redis.call('get','@c1')" 1 @b1 ; PUBLISH @achannel x
			EVAL "#!lua flags=no-cluster¶return 1" 2 @a1 @b1`,
	"rate limits": `CL.THROTTLE @auser 1 7 3600 ; CL.THROTTLE @bsite 9 1 60
			EVAL "return {redis.call('cl.throttle',KEYS[1],1,7,3600),redis.call('cl.throttle',KEYS[2],9,1,60,3)}" 2 @auser @bsite
			CL.THROTTLE @auser 1 7 3600 ; CL.THROTTLE @bsite 9 1 60
			RENAME @auser @cuser
			CL.THROTTLE @cuser 1 7 3600`,
	"coordination": `LOCK @alock me 5000
			FENCE @alock 1 SET @b1 x
			FENCE @alock 2 SET @b1 y
			FENCE @alock x SET @b1 y
			FENCE @alock 1 MSET @b1 z @c1 z
			FENCE @alock 1 RENAME @b1 @c2
			FENCE @alock 1 INCR @bn ; FENCE @alock 1 INCR @cn
			UNLOCK @alock me ; FENCE @alock 1 INCR @bn
			EVAL "return redis.call('fence','@alock',redis.call('lock','@alock','you',900),'incr',KEYS[1])" 1 @cn
			FENCE @alock 1 INCR @bn
			LOCKINFO @alock ; GET @bn
			RPUSH @aq one two
			EVAL "local r=redis.call('reserve','@aq','w','PX',500,'MAXTRIES',1) redis.call('set',KEYS[1],r[1]) return r" 1 @cticket
			EVAL "return redis.call('nack','@aq',redis.call('get',KEYS[1]))" 1 @cticket
			QUEUEINFO @aq ; GET @bn
			ZADD @apool 1 x 2 y
			EXPIREMEMBER @apool x 30
			EVAL "return {redis.call('pick','@apool'),redis.call('pick','@apool')}" 1 @cn
			RENAME @apool @bpool
			PICK @bpool ; PICK @bpool ; PTTL @bpool x ; GET @cn`,
}

// Each line must give the same reply, keys and events on three groups as on one.
func TestSameAsOneGroup(t *testing.T) {
	for name, script := range oneGroupScripts {
		inRig(t, name, func(r *rig) {
			one := newRig(r.T, 1)
			for line := range strings.Lines(script) {
				line = strings.ReplaceAll(strings.TrimSpace(line), "¶", "\n")
				if got, want := r.run(line), show(one.cluster.Do(0, argsOf(line)...)); got != want {
					r.Errorf("%s:\n got %s\nwant %s", line, got, want)
				}
				r.expectSameAs(one, line)
			}
		})
	}
}

func TestWatch(t *testing.T) {
	for _, line := range []string{"INCR @bn ; INCR @cn", "GET @bn ; GET @cn", "RENAME @bn @cn ; GET @cn", "ONCE 1 INCR @bn ; INCR @cn"} {
		for _, watched := range []string{"@aw", "@cw"} {
			inRig(t, line+" "+watched, func(r *rig) {
				r.expect("SET @bn 1", "OK")
				key, request := tags.Replace(watched), commands.DecodeRequest(argsOf(line))
				work, _ := commands.DecodeTransaction(request.Command)
				work.Watched = []commands.Watched{{Key: key}}
				r.cluster.Engine(r.cluster.Map().Owner(ring.SlotOf(key))).Inspect(0, func(tx *store.Tx) { work.Watched[0].Version = tx.WatchVersion(key) })
				request.Command = work.Encode(false)
				r.check(`EVAL "redis.call('set',KEYS[1],1) redis.call('del',KEYS[1])" 2 `+watched+" @b", "nil")
				before := r.dump()
				if got := r.runArgs(request.Encode()); got != "nil" || r.dump() != before {
					r.Errorf("got %s with keys\n%s", got, r.dump())
				}
				if request.Once != "" {
					r.check(line, "nil")
				}
			})
		}
	}
}

func TestLimits(t *testing.T) {
	inRig(t, "change nothing", func(r *rig) {
		r.expect(fmt.Sprint("SETRANGE @abig ", MaxCopyBytes, " x"), "16777217")
		r.expect(fmt.Sprint("SETRANGE @amedium ", 2*smallCopies, " x"), "524289")
		for i := range 50 {
			r.plain(fmt.Sprintf("SET @c%d @c%d", i, i+1))
		}
		const chase = `EVAL "redis.call('incr',KEYS[1]) local k='@c0' for i=1,ARGV[1] do k=redis.call('get',k) end return k" 1 @bn `
		r.check("RENAME @abig @bbig", string(errOverLimit))
		r.check(`EVAL "redis.call('incr',KEYS[1]) redis.call('setrange',KEYS[2],17000000,1)" 2 @bn @cbig`, string(errOverLimit))
		r.cluster.DelayReads(2, 100*time.Millisecond)
		r.check(chase+"50", string(errTooManyRounds))
		r.cluster.DelayReads(2, 0)
		r.check(`EVAL "redis.call('incr',KEYS[1]) redis.pcall('flushdb')" 2 @bn @an`, "ERR This command concerns all groups")
		r.check("INCR @bn ; RENAME @a @c ; FLUSHDB", "CROSSSLOT 'flushdb' cannot share")
		r.check("EXISTS @bn @abig @bbig @cbig", "1")
		r.check(chase+"50", "@c50")
		r.check("RENAME @amedium @bmedium", "OK")
		if !r.copyMemory.TryAcquire(copyMemory) {
			r.Error("memory for copies is still reserved")
		}
	})
	inRig(t, "do not count the rounds that other clients cause", func(r *rig) {
		for i := range 100 {
			r.plain(fmt.Sprintf("SET @c%d found", i))
		}
		r.plain("SET @anext @c0")
		n, moves := r.newNode(), 0
		n.beforeView = func(int) {
			synctest.Wait() // for the view of @anext
			moves++
			r.plain(fmt.Sprintf("SET @anext @c%d", moves))
		}
		n.check(`EVAL_RO "return redis.call('get',redis.call('get',KEYS[1]))" 2 @anext @c`, "found")
	})
	inRig(t, "large values stay in their groups", func(r *rig) {
		r.expect("LOCK @clock me 5000", "1")
		for _, fill := range []string{"RPUSH @al", "SADD @as", "HSET @bh"} {
			for i := range 3000 {
				fill += fmt.Sprint(" element", i)
			}
			r.plain(fill)
		}
		for _, line := range []string{
			"LMOVE @al @bl LEFT LEFT", "SMOVE @as @bs element7", "LMPOP 2 @cl @al LEFT", "LPUSH @al x ; HSET @bh f v", "ONCE 1 LPUSH @al x ; HLEN @bh",
			"FENCE @clock 1 LPUSH @al x", `EVAL "redis.call('hset',KEYS[2],redis.call('lpop',KEYS[1]),1)" 2 @al @bh`,
		} {
			if r.logged = 0; strings.Contains(r.run(line), "ERR") || r.logged > 3000 {
				r.Errorf("%s logged %d bytes", line, r.logged)
			}
		}
		r.check("LLEN @al ; HGET @bh x ; HLEN @bh", "[3000 1 1502]")
	})
}

func TestReads(t *testing.T) {
	inRig(t, "use no log entry", func(r *rig) {
		r.setUp([]string{"SADD @as 1", "SADD @cs 2"})
		r.check("EXISTS @as @bs @cs", "2")
		if r.check("SUNION @as @cs", "[1 2]"); r.logged != 0 {
			r.Errorf("logged %d bytes", r.logged)
		}
	})
	inRig(t, "wait for a transaction that has committed elsewhere", func(r *rig) {
		writer := r.newNode()
		resume := writer.pauseAt(logcmd.TxnFinish)
		writer.start("INCR @an ; INCR @bn")
		r.expect("GET @bn", "1")
		r.expect("GET @an", "WRONGGROUP a transaction holds")
		read := r.start("MGET @bn @an")
		if resume(); read() != "[1 1]" {
			r.Error("half a transaction")
		}
	})
	inRig(t, "notice writes between their groups", func(r *rig) {
		r.check("MSET @an 0 @cn 0", "OK")
		writes := 0
		r.beforeView = func(group int) { // a client writes @cn after @an, once @an has been read
			if writes < 2*readAttempts {
				time.Sleep(time.Millisecond)
				writes++
				r.plain("INCR @an")
				r.plain("INCR @cn")
			}
		}
		if got := strings.Fields(strings.Trim(r.run("MGET @an @cn"), "[]")); got[0] != got[1] || writes == 0 {
			r.Errorf("read %v after %d writes", got, writes)
		}
	})
}

func TestQueues(t *testing.T) {
	inRig(t, "are first come, first served", func(r *rig) {
		resume := r.pauseAt(logcmd.TxnDecide)
		replies := []func() string{r.start("INCR @an ; INCR @bn")}
		for range 4 {
			replies = append(replies, r.newNode().start("INCR @an ; INCR @bn"))
		}
		began := time.Now()
		resume()
		for i, reply := range replies {
			if got := reply(); got != fmt.Sprint([]int{i + 1, i + 1}) || time.Since(began) > 0 {
				r.Errorf("client %d got %s after %v", i, got, time.Since(began))
			}
		}
	})
	for _, c := range []struct {
		name, older string
		moves       bool
	}{
		{"in the next group", "INCR @an ; RPUSH @cl older", false},
		{"after a slot move", "INCR @an ; RPUSH @cl older", true},
		{"after an undeclared key", `EVAL "redis.call('incr',KEYS[1]) redis.call('rpush','@cl','older')" 1 @an`, false},
	} {
		inRig(t, "keep a request's place "+c.name, func(r *rig) {
			first, _ := r.Await(r.Context(), time.Now(), 0b001, commands.AllKeys)
			last, _ := r.Await(r.Context(), time.Now(), 0b100, commands.AllKeys)
			older := r.newNode().start(c.older)
			time.Sleep(100 * time.Millisecond)
			newer := r.newNode().start("RPUSH @cl newer")
			if time.Sleep(100 * time.Millisecond); c.moves {
				r.cluster.Move(shardtest.SlotsOf(tags.Replace("@a")), 1)
			}
			first.Leave()
			synctest.Wait()
			last.Leave()
			older()
			newer()
			r.expect("LRANGE @cl 0 -1", "[older newer]")
		})
	}
	inRig(t, "do not let an older request pass a holder", func(r *rig) {
		first, _ := r.Await(r.Context(), time.Now(), 0b001, commands.AllKeys)
		older := r.newNode().start("INCR @an ; INCR @bn")
		time.Sleep(100 * time.Millisecond)
		newer := r.holding("INCR @bn ; INCR @cn", func() {
			first.Leave()
			synctest.Wait()
		})
		if got := older(); got != "[1 2]" || newer != "[1 1]" {
			r.Errorf("got %s and %s", got, newer)
		}
	})
	for name, c := range map[string]struct {
		line  string
		holds int // that are answered before the timeout
	}{"in a queue": {"INCR @an ; INCR @bn", 1}, "between attempts": {"INCR @an ; INCR @bn ; INCR @cn", 0}} {
		inRig(t, "are named as the cause of a timeout "+name, func(r *rig) {
			barrier, _ := r.Await(r.Context(), time.Now(), 0b001, commands.AllKeys)
			defer barrier.Leave()
			client, holds := r.newNode(), 0
			client.on(func(step string, group int, apply func() ([][]byte, error)) ([][]byte, error) {
				if step == logcmd.TxnHold && group == 0 {
					if holds++; holds > c.holds {
						time.Sleep(requestTimeout + time.Second)
					}
					if holds > 1 {
						return nil, errUnavailable
					}
				}
				return apply()
			})
			client.check(c.line, "error: "+ErrHeld.Error())
		})
	}
	inRig(t, "give a plain command its turn", func(r *rig) {
		resume := r.pauseAt(logcmd.TxnDecide)
		r.start("INCR @an ; INCR @bn")
		placed := make(chan Place, 1)
		go func() {
			place, _ := r.Await(r.Context(), time.Now(), 1, core.HoldName(tags.Replace("@an")))
			placed <- place
		}()
		synctest.Wait()
		later := r.newNode().start("INCR @an ; INCR @bn")
		resume()
		place := <-placed
		r.expect("INCR @an", "2")
		if place.Leave(); later() != "[3 2]" {
			r.Error("the later transaction did not follow")
		}
	})
	inRig(t, "have a barrier", func(r *rig) {
		resume := r.pauseAt(logcmd.TxnFinish)
		r.start("INCR @an ; INCR @bn")
		if got := r.cluster.Do(0, "FLUSHDB"); got.Str != commands.HeldAll().Str {
			r.Error(show(got))
		}
		time.AfterFunc(time.Second, resume)
		barrier, err := r.Await(r.Context(), time.Now(), 0b111, commands.AllKeys)
		if r.expect("GET @an", "1"); err != nil {
			r.Fatal(err)
		}
		later := r.start(`EVAL "redis.call('incr','@an')" 1 @cother`)
		r.newNode().recoverFor(3 * time.Second)
		if r.expect("INCR @an", "2"); !barrier.Kept(r.Context()) {
			r.Error("the barrier was lost")
		}
		barrier.Leave()
		later()
		r.expect("GET @an", "3")
	})
}

// Slots move while clients transfer among few keys in every way, with random delays.
func TestTransfers(t *testing.T) {
	const clients, each, accounts = 12, 12, 5
	inRig(t, "with moves", func(r *rig) {
		forms := []string{
			"DECR %s ; INCR %s",
			`EVAL "redis.call('decr',KEYS[1]) redis.call('incr',KEYS[2])" 2 %s %s`,
			`EVAL "redis.call('decr',ARGV[1]) redis.call('incr',ARGV[2])" 0 %s %s`,
		}
		var all sync.WaitGroup
		for client := range uint64(clients) {
			n, random := r.newNode(), rand.New(rand.NewPCG(client, 0))
			n.on(func(_ string, _ int, apply func() ([][]byte, error)) ([][]byte, error) {
				time.Sleep(time.Duration(1+client%3) * time.Millisecond)
				return apply()
			})
			all.Go(func() {
				for range each {
					from, to := fmt.Sprint("k", random.IntN(accounts)), fmt.Sprint("k", random.IntN(accounts))
					if got := n.run(fmt.Sprintf(forms[random.IntN(len(forms))], from, to)); got != "nil" && got[0] != '[' {
						r.Error(got)
					}
					n.check(`EVAL_RO "local sum=0 for i=0,4 do sum=sum+(redis.call('get','k'..i) or 0) end return sum" 0`, "0")
				}
			})
		}
		for i := range 2 * accounts {
			key := fmt.Sprint("k", i%accounts)
			from := r.cluster.Map().Owner(ring.SlotOf(key))
			barrier, err := r.Await(context.Background(), time.Now(), 1<<from, commands.AllKeys)
			if err != nil {
				r.Fatal(err)
			}
			move := r.cluster.Release(shardtest.SlotsOf(key), (from+1)%3)
			barrier.Leave()
			time.Sleep(20 * time.Millisecond)
			move.Activate()
			move.Finish()
		}
		all.Wait()
		r.recoverFor(requestTimeout + time.Second)
		r.dump()
		r.expectNoRecords()
	})
}

func (r *rig) expectSameAs(one *rig, line string) {
	byKey := func(a, b string) int { return strings.Compare(strings.Fields(a)[0], strings.Fields(b)[0]) }
	got, want := r.takeEffects(), one.takeEffects()
	slices.SortStableFunc(got, byKey)
	if slices.SortStableFunc(want, byKey); !slices.Equal(got, want) {
		r.Errorf("%s:\n got events %q\nwant %q", line, got, want)
	}
	if got, want := r.dump(), one.dump(); got != want {
		r.Fatalf("%s:\n got keys\n%s\nwant\n%s", line, got, want)
	}
}
