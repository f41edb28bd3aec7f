package crossgroup

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// fill runs a command for 1 to n in the group of its key, with # replaced by the number and + by the next.
func (r *rig) fill(n int, line string) {
	for i := 1; i <= n; i++ {
		args := argsOf(strings.NewReplacer("#", fmt.Sprint(i), "+", fmt.Sprint(i+1)).Replace(line))
		r.cluster.Do(r.cluster.Map().Owner(ring.SlotOf(args[1])), args...)
	}
}

// countHolds counts the node's hold steps from now on.
func (n *node) countHolds() *atomic.Int64 {
	var holds atomic.Int64
	n.on(func(step string, _ int, apply func() ([][]byte, error)) ([][]byte, error) {
		if step == logcmd.TxnHold {
			holds.Add(1)
		}
		return apply()
	})
	return &holds
}

func (n *node) setDown(groups core.GroupSet) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.down = groups
}

func TestUndeclaredKeysTakeFewRounds(t *testing.T) {
	short.Skip(t)
	const (
		sum       = `"local n=0 for i=1,ARGV[1] do n=n+redis.call('get','k'..i) end return n" 1 @a `
		mostHolds = 4 * 3 // rounds in three groups, if the copies fit at the first attempt
	)
	large := strings.Repeat("0", 20_000)
	for _, c := range []struct {
		name, fill, line, want string
		keys, attempts         int
	}{
		{"an absent key is an error", "SET k# 2", "EVAL " + sum + "1000", "2000", 1000, 1},
		{"a read", "SET k# 2", "EVAL_RO " + sum + "1000", "2000", 1000, 0},
		{"under ONCE", "SET k# 2", "ONCE 1 EVAL " + sum + "1000", "2000", 1000, 1},
		{"in a transaction", "SET k# 2", "INCR k1 ; EVAL " + sum + "1000", "[3 2001]", 1000, 1},
		{"in a pipeline", "SET k# 2", "EVAL " + sum + "1000 | " + incr + "k1", "[2000", 1000, 1},
		{"more than are held one by one", "SET k# 2", "EVAL " + sum + "5000", "10000", 5000, 2},
		{"large values", "SET k# " + large + "2", "EVAL " + sum + "100", "200", 100, 2},
		{"a chain", "SET k# k+", `EVAL "local k,last='k1' while k do last,k=k,redis.call('get',k) end return last" 1 @a`, "k1001", 1000, 1},
		{
			"several at a time", "SET k# 2",
			`EVAL "local n=0 for i=1,999 do local v=redis.call('mget','k'..i,'k'..i+1) n=n+v[1]+v[2] end return n" 1 @a`, "3996", 1000, 1,
		},
		{
			"with writes", "HSET k# v 2",
			`EVAL "for i=2,1000 do redis.call('hincrby','k'..i,'v',redis.call('hget','k'..i-1,'v')+0) end return redis.call('hget','k1000','v')" 1 @a`,
			"2000", 1000, 1,
		},
	} {
		for _, hosted := range []bool{true, false} {
			inRig(t, fmt.Sprint(c.name, ", hosted ", hosted), func(r *rig) {
				r.fill(c.keys, c.fill)
				for group := range 3 {
					r.Host(group, hosted)
				}
				holds := r.countHolds()
				r.check(c.line, c.want)
				if got := int(holds.Load()); got > c.attempts*mostHolds {
					r.Errorf("%d holds", got)
				}
				r.dump() // fails if a key is held
			})
		}
	}
}

// A script that accepts absent keys must not wait for them one by one.
func TestPreviewsFromOtherNodesAreReadTogether(t *testing.T) {
	const trip = 10 * time.Millisecond
	inRig(t, "", func(r *rig) {
		r.fill(3, "SET @c# @c+")
		r.fill(1000, "SET @c4:# 1")
		r.cluster.DelayReads(2, trip)
		began := time.Now()
		r.check(`EVAL "local k='@c1' for i=1,3 do k=redis.call('get',k) or '' end `+
			`local n=0 for i=1,1000 do n=n+(redis.call('get',k..':'..i) or 0) end return n" 1 @a`, "1000")
		if trips := time.Since(began) / trip; trips > 10 {
			r.Errorf("%d round trips", trips)
		}
	})
}

func TestPreviewsAreOnlyAGuess(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.fill(9, "SET @a# @a+")
		r.plain("SET @bother found")
		holds := 0
		r.on(func(step string, _ int, apply func() ([][]byte, error)) ([][]byte, error) {
			if holds++; step == logcmd.TxnHold && holds == 3 { // of the keys that were previewed
				r.expect("SET @a8 @bother", "OK")
			}
			return apply()
		})
		r.check(`EVAL "local k=KEYS[1] for i=1,9 do k=redis.call('get',k) end return k" 1 @a1`, "found")
	})
}

// Each state of the list is finite, but its old first half and new second half form a cycle.
func TestPreviewsFromDifferentMomentsEndTheirRun(t *testing.T) {
	const walk = `EVAL "local k,n=KEYS[1],0 while k~='end' do k,n=redis.call('get',k) or 'end',n+1 end return n" 1 @ahead`
	for _, known := range []bool{false, true} {
		inRig(t, fmt.Sprint("known ", known), func(r *rig) {
			r.Host(2, true)
			r.check("MSET @ahead @a1 @a1 @a2 @a2 @a3 @a3 @b4 @b4 end", "OK")
			if known {
				r.check(walk, "5")
			}
			get, reads := r.table.Lookup("get"), 0
			run := get.Data
			get.Data = func(tx *store.Tx, args []string) resp.Reply {
				reply := run(tx, args)
				if reads++; tx.Originals().(*evaluator).explorer != nil && reply.Str == "end" {
					return resp.Bulk(argsOf("GET @a3")[1])
				}
				return reply
			}
			r.check(walk, "5")
			if reads < 100 || reads > firstPreviewSteps/10 {
				r.Errorf("%d reads", reads)
			}
		})
	}
}

func TestLongScriptIsExploredToItsEnd(t *testing.T) {
	short.Skip(t)
	const work = `for i=1,1e7 do end `
	for line, want := range map[string]string{
		`EVAL "` + work + `local n=0 for i=1,100 do n=n+redis.call('get','k'..i) end return n" 1 @a`:                                       "200",
		`EVAL "local n=redis.call('dbsize') ` + work + `return n" 1 @a`:                                                                    "100",
		`EVAL "local n=redis.call('dbsize') ` + work + `return n" 1 @a | EVAL "return redis.call('get',redis.call('get','k1') or 0)" 1 @a`: "[100",
	} {
		inRig(t, line, func(r *rig) {
			r.fill(100, "SET k# 2")
			holds := r.countHolds()
			r.check(line, want)
			if holds.Load() > 5*3 {
				r.Errorf("%d holds", holds.Load())
			}
		})
	}
}

const scanAll = `local keys,cursor={},0 repeat local page=redis.call('scan',cursor,unpack(ARGV)) cursor=page[1] ` +
	`for _,k in ipairs(page[2]) do keys[#keys+1]=k end until cursor=='0' `

func TestListingsAreTheSameAsOneGroup(t *testing.T) {
	const (
		edits   = `redis.call('del','k1','k2','none') redis.call('set','k3','x') for i=1,40 do redis.call('sadd','new'..i,1) end `
		listAll = scanAll + `return {keys,redis.call('keys','*'),redis.call('dbsize')}`
	)
	for _, line := range []string{
		`EVAL "` + listAll + `" 0`,
		`EVAL_RO "` + listAll + `" 0 COUNT 1`,
		`EVAL "` + edits + listAll + `" 0 COUNT 3`,
		`EVAL "` + edits + scanAll + `return keys" 1 k9 MATCH *1* TYPE set`,
		`ONCE 1 EVAL "` + edits + `return redis.call('keys','*1')" 2 k8 k9`,
		`EVAL "redis.call('select',1) redis.call('set','k1',1) ` + listAll + `" 1 k1`,
		`EVAL "` + scanAll + `for _,k in ipairs(keys) do redis.call('expire',k,600) end return #keys" 0 MATCH k*`,
		`EVAL "local n=0 while redis.call('dbsize')>0 do n=n+redis.call('del',redis.call('keys','*')[1]) end return n" 0`,
		`EVAL "repeat local keys=redis.call('scan',0,'COUNT',1000)[2] for _,k in ipairs(keys) do redis.call('del',k) end until #keys==0" 0`,
		`EVAL "return {redis.pcall('scan','x'),redis.pcall('scan',0,'COUNT',0),redis.call('scan',-1)}" 0`,
		`DEL k1 ; RENAME k2 other ; DBSIZE ; KEYS *2* ; SCAN 0 COUNT 1000 MATCH *r`,
		`SCAN 0 COUNT 1000 ; GET k1`,
	} {
		inRig(t, line, func(r *rig) {
			one := newRig(r.T, 1)
			r.fill(100, "SET k# 1")
			one.fill(100, "SET k# 1")
			if got, want := r.run(line), show(one.cluster.Do(0, argsOf(line)...)); got != want {
				r.Errorf(" got %s\nwant %s", got, want)
			}
			r.expectSameAs(one, line)
		})
	}
}

func TestListingSeesEarlierCommandsOfItsTransaction(t *testing.T) {
	const list = `EVAL "return {redis.call('dbsize'),redis.call('keys','*')}" 1 @a`
	inRig(t, "", func(r *rig) {
		r.check(list+" | "+incr+"@cnew | "+list, "[[0 []] 1 [1 [@cnew]]]")
	})
}

func TestNewKeysDoNotRepeatAScriptThatListsThem(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.fill(10, "SET k# 1")
		var steps, holds atomic.Int64
		r.on(func(step string, group int, apply func() ([][]byte, error)) ([][]byte, error) {
			r.plain(fmt.Sprint("SET @anew", steps.Add(1), " 1"))
			if step == logcmd.TxnHold && group == 0 {
				holds.Add(1)
			}
			return apply()
		})
		r.check(`EVAL "redis.call('del',unpack(redis.call('keys','*'))) return redis.call('keys','*')" 0`, "[]")
		if holds.Load() != 3 { // for the script, for all groups, and for the keys that it has listed
			r.Errorf("%d holds in the first group", holds.Load())
		}
	})
}

func TestExplorerHoldsNothingWhileAGroupIsDown(t *testing.T) {
	for body, want := range map[string]string{
		"return redis.call('dbsize')": "4",
		"local k='@a1' for i=1,3 do k=redis.call('get',k) end return redis.call('get','@c'..#k)+1": "8",
	} {
		for _, knownBefore := range []bool{true, false} {
			inRig(t, fmt.Sprint(body, knownBefore), func(r *rig) {
				r.fill(3, "SET @a# @a+")
				r.plain("SET @c4 7")
				r.cluster.DelayReads(2, time.Hour)
				if knownBefore {
					r.setDown(1 << 2)
				}
				line := `EVAL "` + body + `" 1 @bn`
				reply := r.start(line)
				r.setDown(1 << 2)
				time.Sleep(renewInterval + time.Millisecond)
				r.expect("GET @bn", "nil")
				r.cluster.DelayReads(2, 0)
				r.setDown(0)
				if got := reply(); got != want {
					r.Errorf("got %s after the outage", got)
				}
				r.setDown(1 << 2)
				r.check(line, "error: "+errUnavailable.Error())
			})
		}
	}
}

func TestListingWaitsForMovingSlots(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.fill(100, "SET k# 1")
		move := r.cluster.Release(r.cluster.Map().Ring.SlotsOf(3), 1)
		reply := r.start(`EVAL "` + scanAll + `return {#keys,redis.call('dbsize')}" 1 @a`)
		move.Activate()
		move.Finish()
		if got := reply(); got != "[100 100]" {
			r.Error(got)
		}
	})
}

func TestListingsCountAsCopies(t *testing.T) {
	short.Skip(t)
	inRig(t, "", func(r *rig) {
		const count = `EVAL "redis.call('incr',KEYS[1]) return #redis.call('keys','*k*')" 1 @an`
		name := strings.Repeat("k", MaxCopyBytes/20)
		r.fill(3, "SET #"+name+" 1")
		r.check(count, "3")
		r.fill(21, "SET #"+name+" 1")
		r.check(count, string(errOverLimit))
		r.expect("GET @an", "1")
	})
}

func TestKnownScriptHoldsItsKeysInOneRound(t *testing.T) {
	const job = `EVAL "local id=redis.call('incr',KEYS[1]) if ARGV[1] then redis.call('hset','@ajob'..id,'f',1) end return id" 2 @aid @bunused `
	inRig(t, "", func(r *rig) {
		r.Host(2, true)
		eval, runs := r.table.Lookup("eval"), 0
		run := eval.Data
		eval.Data = func(tx *store.Tx, args []string) resp.Reply {
			runs++
			return run(tx, args)
		}
		holds := r.countHolds()
		for i, step := range []struct {
			name, args  string
			holds, runs int
		}{
			{"the first call", "x", 3, 2}, {"the second", "x", 1, 2},
			{"one that needs no undeclared key", "", 1, 2}, {"the next", "", 2, 1},
		} {
			holds.Store(0)
			runs = 0
			r.check(job+step.args, fmt.Sprint(i+1))
			if int(holds.Load()) != step.holds || runs != step.runs {
				r.Errorf("%s: %d holds and %d runs", step.name, holds.Load(), runs)
			}
		}
	})
}

func TestWrongGuessChangesNoResult(t *testing.T) {
	const job = `EVAL "local id=redis.call('incr',KEYS[1]) if id>5 then redis.call('incr',KEYS[2]) end ` +
		`return {redis.call('incr','@cjob'..id),redis.call('dbsize')}" 2 @aid @blate`
	inRig(t, "", func(r *rig) {
		r.Host(2, true)
		r.check(job, "[1 2]")
		overtake := sync.OnceFunc(func() { r.expect("SET @aid 8", "OK") })
		r.on(func(_ string, _ int, apply func() ([][]byte, error)) ([][]byte, error) {
			overtake()
			return apply()
		})
		r.check(job, "[1 4]")
		r.check("MGET @cjob2 @cjob9 @blate", "[nil 1 1]")
	})
}
