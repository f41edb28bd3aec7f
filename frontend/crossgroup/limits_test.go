package crossgroup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

func (r *rig) limitRequests(l core.RequestLimits) {
	r.cfg.Budget = func() int { return l.Budget }
	for group := range r.cluster.Map().Groups {
		r.cluster.Do(group, l.Command()...)
	}
}

// fillLimited gives each tag a string and a list of some bytes.
func (r *rig) fillLimited(bytes int) {
	for _, tag := range []string{"@a", "@b", "@c"} {
		tag = tags.Replace(tag)
		group := r.cluster.Map().Owner(ring.SlotOf(tag))
		r.cluster.Do(group, "SET", tag+"s", strings.Repeat("s", bytes))
		r.cluster.Do(group, append([]string{"RPUSH", tag + "l"}, slices.Repeat([]string{strings.Repeat("e", 1000)}, bytes/1000)...)...)
		r.cluster.Do(group, "RPUSH", tag+"small", "1", "2", "3")
	}
}

// Each transaction has the call that costs much in the decider and in another group, and takes each way to its commit.
func TestTransactionsMeetTheLimitsOfOneGroup(t *testing.T) {
	short.Skip(t)
	costly := []string{
		"LRANGE #l 0 -1 ; DEL #l", "LPOP #l 100000", "GETDEL #s", "GET #s ; DEL #s", "SET #s x GET", "SORT #l ALPHA STORE #sorted",
		"COPY #s #copy ; COPY #s #again", "LCS #s #s", "SETRANGE #new 30000 x",
		"GETDEL @as ; GETDEL @bs ; GETDEL @cs", // together
	}
	around := []string{"% ; INCR @bn", "INCR @bn ; %", "ONCE 1 % ; INCR @bn", "LMOVE @asmall @bsmall LEFT LEFT ; %", "% ; INCR @bn ; DBSIZE"}
	outcomes := map[bool]int{}
	for _, call := range costly {
		for _, pattern := range around {
			for _, tag := range []string{"@a", "@c"} {
				for _, bytes := range []int{5_000, 9_000, 17_000} {
					line := strings.Replace(pattern, "%", strings.ReplaceAll(call, "#", tag), 1)
					inRig(t, fmt.Sprint(line, " ", bytes), func(r *rig) {
						one := newRig(r.T, 1)
						for _, each := range []*rig{r, one} {
							each.fillLimited(bytes)
							each.limitRequests(core.RequestLimits{Steps: 1 << 20, Budget: 8 << 10})
						}
						want := one.cluster.Do(0, argsOf(line)...)
						outcomes[want.IsError()]++
						if got := r.run(line); got != show(want) {
							r.Errorf("got %.200s, want %.200s", got, show(want))
						}
						if r.dump() != one.dump() {
							r.Error("the keys differ from those of one group")
						}
					})
				}
			}
		}
	}
	if outcomes[true] < 50 || outcomes[false] < 50 {
		t.Errorf("%d transactions were refused, and %d were not", outcomes[true], outcomes[false])
	}
}

func TestStepsOfAllPartsCountTogether(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.fillLimited(100_000)
		r.limitRequests(core.RequestLimits{Steps: 100_000, Budget: 1 << 20})
		r.check("LRANGE @al 0 -1 ; INCR @cn", "[[eee")
		r.check("LRANGE @al 0 -1 ; LRANGE @bl 0 -1 ; LRANGE @cl 0 -1 ; INCR @cn", errs.TooMuchWork.Str)
		r.check("SORT_RO @al ALPHA ; LRANGE @al 0 -1 ; LRANGE @al 0 -1 ; GET @cn", errs.TooMuchWork.Str)
		r.expect("GET @cn", "1")
	})
}

func TestTrialLeavesNoTrace(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.plain("SET @ak 1")
		r.takeEffects()
		r.check("GET @ak ; INCR @ak ; PUBLISH @ac m ; INCR @cn", "[1 2 0 1]")
		if got := strings.Join(r.takeEffects(), ", "); strings.Count(got, "incrby") != 2 || strings.Count(got, "@ac m") != 1 {
			r.Errorf("effects: %s", got)
		}
		if hits := r.cluster.Engine(0).CacheStats().Hits; hits != 1 {
			r.Errorf("%d keyspace hits", hits)
		}
	})
}

func TestNamesOfKeysAreCharged(t *testing.T) {
	var declared strings.Builder
	for i := range 2000 {
		fmt.Fprint(&declared, " k", i)
	}
	for _, line := range []string{
		`EVAL "for i=1,1e9 do redis.call('get','k'..i) end" 0`,
		`EVAL_RO "for i=1,1e9 do pcall(redis.call,'get','k'..i) end" 0`,
		`EVAL "for i=1,1e9 do redis.pcall('set','k'..i,1) end" 0`,
		`EVAL "for i=1,1e9 do redis.call('publish','c'..i,1) end" 0`,
		`EVAL "for i=1,20 do redis.call('get',('k'):rep(1e4)..i) end" 0`,
		`SORT @aids BY w* STORE @bsorted`,
		`SUNIONSTORE @au` + declared.String(),
	} {
		inRig(t, fmt.Sprintf("%.60s", line), func(r *rig) {
			r.plain("RPUSH @aids" + declared.String())
			r.limitRequests(core.RequestLimits{Steps: core.DefaultMaxSteps, Budget: 256 << 10})
			before, began := r.dump(), time.Now()
			r.check(line, string(errTooManyNames))
			if synctest.Wait(); r.dump() != before || time.Since(began) > 0 {
				r.Errorf("keys have changed, or it took %v", time.Since(began))
			}
			r.check(`EVAL "for i=1,500 do redis.call('get','k'..i) end return 1" 0`, "1")
		})
	}
}

func TestEvaluationsWithManyNamesTakeTurns(t *testing.T) {
	const many = `EVAL_RO "for i=1,9000 do redis.call('get','k'..i) end return 1" 0`
	inRig(t, "", func(r *rig) {
		r.manyNames.TryAcquire(1)
		r.check(many, "error: "+errUnavailable.Error())
		r.check(`EVAL "return redis.call('incr','@ck')" 1 @a`, "1")
		r.manyNames.Release(1)
		r.check(many, "1")
		r.check(many, "1")
	})
}

// The evaluations of one key share a goroutine, so a fault in one must not end it.
func TestKeysAreReleasedAfterAPanic(t *testing.T) {
	const faulty, good = `EVAL "redis.call('incr',KEYS[1]) return redis.call('strlen',KEYS[2])" 2 @an @ck`, `EVAL "return redis.call('incr',KEYS[1])" 2 @an @ck`
	plant := func(r *rig) {
		r.table.Lookup("strlen").Data = func(*store.Tx, []string) resp.Reply { panic("fault") }
	}
	for _, line := range []string{faulty, "ONCE 1 " + faulty, faulty + " ; INCR @bn", `EVAL_RO "return redis.call('strlen',KEYS[2])" 2 @an @ck`} {
		inRig(t, line, func(r *rig) {
			plant(r)
			resume := r.pauseAt(logcmd.TxnDecide)
			first, second, third := r.start(good), r.start(line), r.start(good)
			resume()
			if got := first() + " " + second() + " " + third(); got != "1 "+string(errPanic)+" 2" {
				r.Error(got)
			}
			synctest.Wait()
			r.expect("GET @an", "2")
		})
	}
	for _, step := range []string{logcmd.TxnHold, logcmd.TxnDecide, logcmd.TxnFinish} {
		inRig(t, "after "+step, func(r *rig) {
			n := r.newNode()
			n.on(func(name string, _ int, apply func() ([][]byte, error)) ([][]byte, error) {
				replies, err := apply()
				if name == step {
					panic("fault")
				}
				return replies, err
			})
			n.check("INCR @an ; INCR @cn", map[bool]string{true: string(errPanic), false: "error: " + errUnknown.Error()}[step == logcmd.TxnHold])
			r.recoverFor(3 * time.Second)
			r.check("MGET @an @cn", map[bool]string{true: "[nil nil]", false: "[1 1]"}[step == logcmd.TxnHold])
		})
	}
}

func TestTransactionsWaitForAGroupThatIsNotRaisedYet(t *testing.T) {
	for group := range 3 {
		inRig(t, fmt.Sprint(group), func(r *rig) {
			r.cluster.Engine(group).SetFeatureVersion(features.V8)
			reply := r.start("INCR @an ; INCR @bn ; INCR @cn")
			time.Sleep(time.Second)
			r.cluster.Engine(group).SetFeatureVersion(features.Latest)
			if got := reply(); got != "[1 1 1]" {
				r.Error(got)
			}
		})
	}
}

func TestNothingStaysHeldForALostGroupWhoseVersionIsNotKnown(t *testing.T) {
	for _, line := range []string{
		"MSET @ak 1 @bk 1 @ck 1",
		"INCR @ak ; INCR @bk ; INCR @ck",
		"FLUSHDB",
		`EVAL "return redis.call('dbsize')" 0`,
		`EVAL "redis.call('incr',KEYS[1]) return redis.call('incr',ARGV[1])" 2 @ak @bk @ck`,
	} {
		inRig(t, line, func(r *rig) {
			r.cluster.Engine(2).SetFeatureVersion(features.V8)
			reply := r.start(line)
			r.setDown(1 << 2)
			time.Sleep(2 * renewInterval)
			r.expect("SET @ak 1", "OK")
			r.expect("SET @bk 1", "OK")
			r.cluster.Engine(2).SetFeatureVersion(features.Latest)
			r.setDown(0)
			if got := reply(); strings.HasPrefix(got, "error") {
				r.Error(got)
			}
		})
	}
}
