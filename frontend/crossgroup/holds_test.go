package crossgroup

import (
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/move"
	"coordd/frontend/shard/shardtest"
	"coordd/internal/logcmd"
)

// holding runs f while a transaction that has committed holds its keys in the first group, and returns its reply.
func (r *rig) holding(line string, f func()) string {
	resume := r.pauseAt(logcmd.TxnFinish)
	reply := r.start(line)
	f()
	resume()
	return reply()
}

// pass lets time go by in the first group.
func (r *rig) pass(d time.Duration) {
	time.Sleep(d)
	r.cluster.Do(0, "DBSIZE")
}

func TestMessagesWaitForTheHoldOnTheirChannel(t *testing.T) {
	for _, line := range []string{"PUBLISH @ac queued ; LPUSH @bl job", `EVAL "redis.call('publish',ARGV[1],1) return redis.call('lpush',KEYS[1],1)" 1 @bl @ac`} {
		inRig(t, line, func(r *rig) {
			r.holding(line, func() {
				for _, later := range []string{"PUBLISH @ac done", "SPUBLISH @ac done", "PUBLISH @ac done ; PUBLISH @aother done", `EVAL "redis.call('publish',ARGV[1],1)" 0 @ac`} {
					if _, held := commands.HeldName(r.cluster.Do(0, argsOf(later)...)); !held {
						r.Errorf("%s has passed the hold", later)
					}
				}
				r.expect("PUBLISH @aother done", "0")
			})
			r.expect("PUBLISH @ac done", "0")
		})
	}
}

func TestHeldKeysDoNotExpire(t *testing.T) {
	for _, c := range []struct{ setup, line, reply, after, want string }{
		{"SET @ak 5 PX 100", "INCR @ak ; INCR @bn", "[6 1]", "GET @ak", "nil"},
		{"SET @ak 5 PX 100", "PERSIST @ak ; INCR @bn", "[1 1]", "GET @ak", "5"},
		{"SET @ak 5 PX 100", `EVAL "return redis.call('pexpire',KEYS[1],5000)" 2 @ak @bn`, "1", "PTTL @ak", "4000"},
		{"SADD @ak m n ; PEXPIREMEMBER @ak m 100", "SCARD @ak ; INCR @bn", "[2 1]", "SCARD @ak", "1"},
		{"LOCK @ak me 100", "UNLOCK @ak me ; INCR @bn", "[1 1]", "EXISTS @ak", "0"},
		{"RPUSH @ak x y ; RESERVE @ak w PX 100", "LMOVE @ak @bl RIGHT LEFT", "x", "LRANGE @ak 0 -1", "[y]"},
		{"SCHEDULE @ak x DELAY 100", "LLEN @ak ; INCR @bn", "[0 1]", "LRANGE @ak 0 -1", "[x]"},
		{"SCHEDULE @ak x DELAY 100", `EVAL "redis.call('schedule',KEYS[1],'y','at',1) redis.call('schedule',KEYS[1],'z','delay',200) return 1" 2 @ak @bn`, "1", "LRANGE @ak 0 -1", "[z x y]"},
		{"RPUSH @ak x ; RESERVE @ak w PX 100 MAXTRIES 1", "LLEN @ak:dead ; INCR @bn", "[0 1]", "LLEN @ak:dead", "1"},
	} {
		for _, restarts := range []bool{false, true} {
			inRig(t, c.line, func(r *rig) {
				r.plain(c.setup)
				r.plain("SET @aother 1 PX 200")
				got := r.holding(c.line, func() {
					if r.pass(time.Second); restarts {
						r.restart()
						r.pass(0)
					}
					if r.expect("EXISTS @aother", "0"); r.cluster.Engine(0).NextDeadline() <= r.cluster.Engine(0).LogTime() && r.cluster.Engine(0).NextDeadline() != 0 {
						r.Error("a deadline stays due, which would keep reads waiting")
					}
				})
				if got != c.reply {
					r.Errorf("got %s, want %s", got, c.reply)
				}
				if strings.Contains(c.line, "dead") {
					r.pass(10 * time.Millisecond)
				}
				r.pass(0)
				keys, _ := r.cluster.Engine(0).Keys(0)
				if r.expect(c.after, c.want); (keys == 0) != (c.want == "nil" || c.want == "0") {
					r.Errorf("%d keys before anything looked them up", keys)
				}
			})
		}
	}
}

func TestHoldsCostNoLock(t *testing.T) {
	for renewal, want := range map[string]string{"LOCK @alock me 500": "1", "LOCK @alock rival 500": "2"} {
		inRig(t, renewal, func(r *rig) {
			r.expect("LOCK @alock me 500", "1")
			r.holding("FENCE @alock 1 INCR @bn", func() {
				r.expect(renewal, "WRONGGROUP a transaction holds")
				r.pass(time.Second)
			})
			r.pass(100 * time.Millisecond)
			if want == "1" {
				r.expect("LOCK @alock rival 500", "nil")
			}
			r.expect(renewal, want)
		})
	}
}

func TestLeaseEndsAfterTheHold(t *testing.T) {
	inRig(t, "attached key", func(r *rig) {
		id := show(r.cluster.Do(0, "LEASE", "GRANT", "100"))
		r.expect("LEASE DO "+id+" SET @ak 5", "OK")
		r.expect("LEASE DO "+id+" SET @aother 5", "OK")
		got := r.holding("GET @ak ; INCR @bn", func() {
			r.pass(time.Second)
			r.expect("EXISTS @aother", "0")
			r.takeEffects()
		})
		if effects := r.takeEffects(); got != "[5 1]" || !slices.Contains(effects, "lease "+id) {
			r.Errorf("got %s and effects %q, which do not make the leader ask for the lease", got, effects)
		}
		r.cluster.Do(0, "coordd.lease-release", id)
		r.expect("EXISTS @ak", "0")
	})
	inRig(t, "attachments follow a copy", func(r *rig) {
		id := show(r.cluster.Do(0, "LEASE", "GRANT", "9000"))
		r.check(`EVAL "return redis.call('lease','do',ARGV[1],'sadd',KEYS[1],'m')" 1 @bk `+id, "1")
		r.check(`EVAL "return redis.call('lease','do',7,'sadd',KEYS[1],'m')" 1 @bk`, "NOLEASE")
		r.check("RENAME @bk @ck", "OK")
		r.expect("SADD @bk m", "1")
		for group := range 3 {
			r.cluster.Do(group, "coordd.lease-release", id)
		}
		r.check("EXISTS @bk ; EXISTS @ck", "[1 0]")
	})
}

func TestBlockedClientsWaitForTheHold(t *testing.T) {
	inRig(t, "destination", func(r *rig) {
		r.plain("coordd.wait node 1 1 BLMOVE @afrom @ato LEFT LEFT 0")
		got := r.holding("LLEN @ato ; INCR @bn", func() {
			r.expect("RPUSH @afrom x", "1")
			r.expect("LLEN @afrom", "1")
			r.expect("coordd.wait node 1 2 BLPOP @ato 0", "WRONGGROUP a transaction holds")
		})
		if r.expect("LRANGE @ato 0 -1", "[x]"); got != "[0 1]" {
			r.Error(got)
		}
	})
	inRig(t, "undo", func(r *rig) {
		r.plain("coordd.wait node 1 1 BLPOP @al 0")
		r.expect("RPUSH @al first second", "2")
		got := r.holding("LMOVE @al @bl LEFT LEFT", func() { r.cluster.Do(0, "coordd.unwait", "node", "1", "1") })
		if r.expect("LRANGE @al 0 -1", "[first]"); got != "second" {
			r.Error(got)
		}
	})
}

func TestRefusedScriptsChangeNothing(t *testing.T) {
	const reach = `EVAL "redis.call('incr',KEYS[1]) redis.pcall('get',ARGV[1]) return 1" 1 @an `
	for _, line := range []string{reach, "INCR @an ; " + reach, "ONCE 1 " + reach, `INCR @an ; EVAL "return redis.call('get',ARGV[1])" 0 `} {
		inRig(t, line, func(r *rig) {
			r.cluster.Do(0, argsOf("INCR @an")...)
			do := func(key string) string {
				args := argsOf(line + key)
				if request := commands.DecodeRequest(args); request.Once != "" {
					once, _ := commands.ParseOnce("default", []string{"session", "1", "0"})
					request.Once = once.Encode()
					args = request.Encode()
				}
				return show(r.cluster.Do(0, args...))
			}
			foreign, held := do("@bk"), ""
			r.holding("INCR @aheld ; INCR @bk", func() { held = do("@aheld") })
			if !strings.HasPrefix(foreign, "WRONGGROUP other groups") || !strings.HasPrefix(held, "WRONGGROUP a transaction holds") {
				r.Errorf("got %q and %q", foreign, held)
			}
			r.expect("GET @an", "1")
			do("@aheld")
			if got := r.plain("GET @an"); got == "1" {
				r.Error("it did not run after the hold")
			}
		})
	}
	inRig(t, "and a script cannot imitate that", func(r *rig) {
		for _, refusal := range []string{commands.Spans("x").Str, commands.HeldAll().Str} {
			for _, script := range []string{"return {err=ARGV[1]}", "error({err=ARGV[1]})"} {
				if got := r.cluster.Do(0, "EVAL", script, "0", refusal); commands.IsWrongGroup(got) {
					r.Error(show(got))
				}
			}
		}
	})
	inRig(t, "SORT", func(r *rig) {
		r.expect("RPUSH @al 1", "1")
		r.holding("SET @aw1 5 ; INCR @bn", func() {
			r.expect("INCR @an ; SORT @al BY @aw* STORE @aout", "WRONGGROUP a transaction holds")
			r.expect("EXISTS @an @aout", "0")
		})
	})
}

func TestMoveWaitsForHolds(t *testing.T) {
	inRig(t, "release", func(r *rig) {
		replicas := r.cluster.Node(nil, 0, 1, 2)
		m := move.Move{ID: 1, Slots: shardtest.SlotsOf(tags.Replace("@a")), To: 2, Source: replicas.Group(0), Dest: replicas.Group(2)}
		for group := range 3 {
			if err := move.Init(r.Context(), replicas.Group(group), r.cluster.Map().Ring.SlotsOf(group+1)); err != nil {
				r.Fatal(err)
			}
		}
		done := make(chan error, 1)
		r.holding("INCR @an ; INCR @bn", func() {
			if err := m.Transfer(r.Context()); err == nil {
				r.Error("held keys have moved")
			}
			m.AwaitHolds = func() (func(), error) {
				barrier, err := r.Await(r.Context(), time.Now(), 1, commands.AllKeys)
				return barrier.Leave, err
			}
			go func() { done <- m.Transfer(r.Context()) }()
			time.Sleep(time.Second)
		})
		if err := <-done; err != nil || show(r.cluster.Do(2, argsOf("GET @an")...)) != "1" {
			r.Errorf("%v, and the destination has %s", err, show(r.cluster.Do(2, argsOf("GET @an")...)))
		}
	})
}

func TestALaggingNodeDoesNotKeepKeysFromOthers(t *testing.T) {
	for name, stall := range map[string]func(*rig) (finish func()){
		"a place": func(r *rig) func() {
			place, _ := r.Await(r.Context(), time.Now(), 1, core.HoldName(tags.Replace("@an")))
			place.LeaveSoon()
			return place.Leave
		},
		"a loan": func(r *rig) func() {
			r.expect("SETRANGE @abig 100000 x", "100001")
			r.cluster.DelayReads(0, requestTimeout/2)
			reply := r.start(`EVAL "return redis.call('append',KEYS[1],'y')" 3 @abig @an @bn`)
			return func() {
				r.cluster.DelayReads(0, 0)
				if got := reply(); got != "100002" {
					r.Errorf("once the replica has caught up: %s", got)
				}
			}
		},
	} {
		inRig(t, name, func(r *rig) {
			defer stall(r)()
			began := time.Now()
			r.newNode().check("MSET @an 1 @bn 1", "OK")
			if waited := time.Since(began); waited != maxLocalWait {
				r.Errorf("another node waited for %v", waited)
			}
		})
	}
}
