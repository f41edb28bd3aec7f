package crossgroup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/internal/logcmd"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/store"
)

// countsFiveWays makes five different reads, each of which counts the keys. ARGV[1] is the only one that may exist.
const countsFiveWays = `"return {#redis.call('keys','*'), #redis.call('keys','?*'), redis.call('dbsize'), ` +
	`#redis.call('scan',0,'COUNT',1000)[2], redis.call('exists',ARGV[1])}" 0 `

// slowListing is how long each listing of a script takes after slowDown. The first group is read at its start.
const slowListing = 200 * time.Millisecond

func (r *rig) slowDown() { r.cluster.DelayReads(2, slowListing) }

func isHeld(reply resp.Reply) bool {
	_, held := commands.HeldName(reply)
	return held
}

func (r *rig) grantLease(group int, ttl string) (id string) {
	return show(r.cluster.Do(group, "LEASE", "GRANT", ttl))
}

// holdListing returns the step with which a script stops expiry. Without keys, it only reads.
func holdListing(id string, keys ...string) []string {
	claim := &crossgroupstate.Claim{Terms: crossgroupstate.NewTerms(id, 0, 0), StopsExpiry: true}
	claim.All, claim.Keys, claim.ReadOnly = true, keys, len(keys) == 0
	return crossgroupstate.Hold(claim)
}

// keyChange is a way in which a key appears or goes without a command that names it.
type keyChange struct {
	name    string
	key     string
	appears bool
	// setup returns the log command of the first group that makes the change. Without one, it is due after 100 ms.
	setup func(r *rig) []string
}

func byDeadline(line string) func(r *rig) []string {
	return func(r *rig) []string {
		r.plain(line)
		return nil
	}
}

var changesByDeadline = []keyChange{
	{"TTL", "@ak", false, byDeadline("SET @ak 1 PX 100")},
	{"absolute TTL", "@ak", false, func(r *rig) []string {
		r.plain(fmt.Sprint("SET @ak 1 PXAT ", time.Now().UnixMilli()+100))
		return nil
	}},
	{"last field", "@ak", false, byDeadline("HSET @ak f 1 ; HPEXPIRE @ak 100 FIELDS 1 f")},
	{"last member", "@ak", false, byDeadline("SADD @ak m ; PEXPIREMEMBER @ak m 100")},
	{"lock", "@ak", false, byDeadline("LOCK @ak me 100")},
	{"reservation", "@ak", true, byDeadline("RPUSH @ak x ; RESERVE @ak w PX 100")},
	{"dead letter", "@ak:dead", true, byDeadline("RPUSH @ak x ; RESERVE @ak w PX 100 MAXTRIES 1")},
	{"schedule", "@ak", true, byDeadline("SCHEDULE @ak x DELAY 100")},
	{"lease", "@ak", false, func(r *rig) []string {
		r.expect("LEASE DO "+r.grantLease(0, "100")+" SET @ak 1", "OK")
		return nil
	}},
}

var changesByCommand = []keyChange{
	{"lease of another group", "@ak", false, func(r *rig) []string {
		id := r.grantLease(1, "9000")
		r.check(`EVAL "return redis.call('lease','do',ARGV[1],'set',KEYS[1],1)" 1 @ak `+id, "OK")
		return []string{logcmd.LeaseRelease, id}
	}},
	{"eviction", "@ak", false, func(r *rig) []string {
		r.plain("SET @ak 1")
		return argsOf(logcmd.Evict + " 0 allkeys 0 @ak")
	}},
	{"undone pop", "@ak", true, func(r *rig) []string {
		r.plain("coordd.wait node 1 1 BLPOP @ak 0")
		r.plain("RPUSH @ak x")
		return []string{logcmd.Unwait, "node", "1", "1"}
	}},
}

func TestListingsOfAScriptAgree(t *testing.T) {
	for _, c := range slices.Concat(changesByDeadline, changesByCommand) {
		for _, eval := range []string{"EVAL ", "EVAL_RO "} {
			for _, restarts := range []bool{false, true} {
				inRig(t, fmt.Sprint(c.name, " ", eval, restarts), func(r *rig) {
					change := c.setup(r)
					r.slowDown()
					reply := r.start(eval + countsFiveWays + c.key)
					if r.pass(150 * time.Millisecond); change != nil {
						r.cluster.Do(0, change...)
					}
					if restarts {
						r.restart()
					}
					if r.pass(0); r.cluster.Engine(0).NextDeadline() != 0 {
						r.Error("the leader would commit entries for a deadline that they cannot reach")
					}
					during, after := "[1 1 1 1 1]", "0"
					if c.appears {
						during, after = "[0 0 0 0 0]", "1"
					}
					if got := reply(); got != during {
						r.Errorf("got %s, want %s", got, during)
					}
					r.expectChange(c, after)
				})
			}
		}
	}
}

// expectChange lets the first group have the entries that it asks for, and then counts its keys without a lookup.
func (r *rig) expectChange(c keyChange, want string) {
	for range 3 {
		time.Sleep(10 * time.Millisecond)
		r.reachDeadline(0, time.Now().UnixMilli())
	}
	if keys, _ := r.cluster.Engine(0).Keys(0); fmt.Sprint(keys) != want {
		r.Errorf("%d keys after the script, want %s", keys, want)
	}
	r.expect("EXISTS "+c.key, want)
}

func (r *rig) hasStopped(group int) (stopped bool) {
	r.cluster.Engine(group).Inspect(0, func(tx *store.Tx) { stopped = tx.ExpiryStop().Active() })
	return stopped
}

// The third group is held 300 ms after the others, and so after the change.
func TestGroupsStopExpiryAtOneTime(t *testing.T) {
	for _, c := range changesByDeadline {
		inRig(t, c.name, func(r *rig) {
			c.setup(r)
			r.on(func(step string, group int, apply func() ([][]byte, error)) ([][]byte, error) {
				if step == logcmd.TxnHold && group == 2 {
					time.Sleep(300 * time.Millisecond)
				}
				return apply()
			})
			want := "[[0 []] 0 []]"
			if c.appears {
				want = fmt.Sprintf("[[0 [%s]] 1 [%[1]s]]", c.key)
			}
			r.check("SCAN 0 COUNT 1000 ; DBSIZE ; KEYS *", want)
		})
	}
}

func TestAScriptThatListsWritesKeysPastTheirDeadline(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.plain("SET @bkept 5 PX 300 ; SET @bcounted 5 PX 300")
		r.slowDown()
		time.Sleep(100 * time.Millisecond)
		r.check(`EVAL "local n = #redis.call('keys','*') + #redis.call('keys','?*') `+
			`return {n, redis.call('pttl',ARGV[1]), redis.call('persist',ARGV[1]), redis.call('incr',ARGV[2])}" 0 @bkept @bcounted`, "[4 200 1 6]")
		r.expect("MGET @bkept @bcounted", "[5 nil]")
	})
}

// confirmedRead starts a read of the first group, as a client's session does. Its reply is sent to the result.
func (r *rig) confirmedRead(ctx context.Context, line string) <-chan string {
	cmd := core.EncodeCommand(nil, 0, commands.InSlots(r.cluster.Map().Ring.SlotsOf(1), true, argsOf(line)))
	done := make(chan string, 1)
	go func() {
		replies, err := r.cluster.Engine(0).ViewConfirmed(ctx, time.Now().UnixMilli(), 0, [][]byte{cmd})
		if err != nil {
			done <- err.Error()
			return
		}
		_, reply, _ := commands.Covered(replies[0])
		done <- show(reply)
	}()
	synctest.Wait()
	return done
}

// reachDeadline gives a group an entry if it has a deadline up to a log time.
func (r *rig) reachDeadline(group int, logTime int64) {
	if next := r.cluster.Engine(group).NextDeadline(); next != 0 && next <= logTime {
		r.cluster.Do(group, "PING")
	}
}

// tick gives the groups the entries that their leaders would commit for deadlines, until the test ends.
func (r *rig) tick() {
	for group := range 3 {
		r.cluster.Engine(group).OnOverdue(func(_ context.Context, logTime int64) error {
			r.reachDeadline(group, logTime)
			return nil
		})
		go func() {
			for wait.Sleep(r.Context(), 10*time.Millisecond) {
				r.reachDeadline(group, time.Now().UnixMilli())
			}
		}()
	}
}

func TestOthersSeeNothingThatAStopHasKept(t *testing.T) {
	for _, c := range changesByDeadline {
		inRig(t, c.name, func(r *rig) {
			c.setup(r)
			r.tick()
			r.plain("SADD @alasting m")
			resume := r.pauseAt(logcmd.TxnDecide)
			script := r.start(`EVAL_RO "return redis.call('dbsize')" 0`)
			if len(r.confirmedRead(r.Context(), "DBSIZE")) == 0 {
				r.Error("a read waits before the deadline")
			}
			time.Sleep(150 * time.Millisecond)
			if len(r.confirmedRead(r.Context(), "SCARD @alasting")) == 0 {
				r.Error("a read of another key waits")
			}
			r.expect("EXISTS "+c.key, held) // in the log
			reads := map[string]<-chan string{}
			for _, line := range []string{"EXISTS " + c.key, "DBSIZE", "KEYS *", "SCAN 0"} {
				if reads[line] = r.confirmedRead(r.Context(), line); len(reads[line]) > 0 {
					r.Errorf("%s has not waited, and got %s", line, <-reads[line])
					delete(reads, line)
				}
			}
			resume()
			script()
			for line, reply := range reads {
				if got := <-reply; strings.HasPrefix(line, "EXISTS") && (got == "1") != c.appears {
					r.Errorf("%s got %s", line, got)
				}
			}
		})
	}
}

// The stop ends in the entry that begins the next one.
func TestScheduledItemsArePushedBetweenTwoStops(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.plain("SCHEDULE @ak x DELAY 100 ; SCHEDULE @ak y DELAY 110 ; SCHEDULE @ak z DELAY 9000")
		r.plain("coordd.wait node 1 1 BLPOP @ak 0")
		r.cluster.Do(0, holdListing("first")...)
		r.pass(200 * time.Millisecond)
		entry := [][]byte{dropCommand("first"), core.EncodeCommand(nil, 0, holdListing("second"))}
		if _, err := r.Group(0).Propose(r.Context(), entry); err != nil || !r.hasStopped(0) {
			r.Fatal("expiry has not stopped: ", err)
		}
		if got := <-r.confirmedRead(r.Context(), "LRANGE @ak 0 -1"); got != "[x]" {
			r.Errorf("the list is %s; want [x], since y goes to the blocked client", got)
		}
	})
}

// Subscribers hear of an entry's expired keys before its writes, so the script's entry must not expire the list.
func TestAListThatAScriptWritesExpiresInALaterEntry(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.plain("LPUSH @ak old older ; PEXPIRE @ak 100 ; SCHEDULE @ak item DELAY 150")
		var expiredFirst atomic.Bool
		r.cluster.Node(func(_ int, e *commands.Effects) {
			if i := slices.IndexFunc(e.Touched, func(t store.Touch) bool { return t.Expired }); i >= 0 {
				expiredFirst.Store(i == 0)
			}
		}, 0)
		r.slowDown()
		r.check(`EVAL "redis.call('dbsize') return redis.call('lpush', KEYS[1], 'new')" 1 @ak`, "3")
		r.expect("LRANGE @ak 0 -1", "[item]")
		if synctest.Wait(); !expiredFirst.Load() {
			r.Error("the list has not expired at the start of an entry")
		}
	})
}

func TestDNSNeitherWaitsForAStopNorShowsWhatItHasKept(t *testing.T) {
	for setup, want := range map[string]string{
		"SADD @apool a b ; PEXPIREMEMBER @apool b 100":     "[a 1]",
		"ZADD @apool 2 a 3 b ; PEXPIREMEMBER @apool b 100": "[a 2]",
		"SADD @apool a ; PEXPIRE @apool 100":               "[]",
		"SADD @apool a ; PEXPIRE @apool 9000":              "[a 1]",
	} {
		inRig(t, setup, func(r *rig) {
			r.tick()
			r.plain(setup)
			resume := r.pauseAt(logcmd.TxnDecide)
			script := r.start(`EVAL "return redis.call('dbsize')" 0`)
			time.Sleep(150 * time.Millisecond)
			if members := r.confirmedRead(r.Context(), logcmd.Eligible+" @apool"); len(members) == 0 {
				r.Error("it waits")
			} else if got := <-members; got != want {
				r.Errorf("got %s, want %s", got, want)
			}
			resume()
			script()
		})
	}
}

func TestReadsGiveUpOnAStopThatLasts(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.tick()
		r.plain("SET @ak 1 PX 100")
		resume := r.pauseAt(logcmd.TxnDecide)
		script := r.start(`EVAL_RO "return redis.call('dbsize')" 0`)
		r.pass(150 * time.Millisecond) // the script's renewals keep the log going
		for _, limit := range []time.Duration{1500 * time.Millisecond, 0} {
			began := time.Now()
			stale, _ := r.cluster.Engine(0).ViewEncoded(began.UnixMilli(), 0, [][]byte{core.EncodeCommand(nil, 0, argsOf("GET @ak"))})
			if took := time.Since(began); show(stale[0]) != "1" || took > limit {
				r.Errorf("a stale read got %s after %v", show(stale[0]), took)
			}
		}
		ctx, cancel := context.WithTimeout(r.Context(), 2*time.Second)
		defer cancel()
		if got := <-r.confirmedRead(ctx, "GET @ak"); got != context.DeadlineExceeded.Error() {
			r.Errorf("a confirmed read got %s", got)
		}
		resume()
		script()
	})
}

func TestAScriptCountsNoBacklog(t *testing.T) {
	for _, add := range []string{"redis.call('set', KEYS[1] .. i, 1, 'px', 100)", "redis.call('hsetex', KEYS[1] .. i, 'px', 100, 'fields', 1, 'f', 1)"} {
		inRig(t, add, func(r *rig) {
			r.tick()
			r.plain(`EVAL "for i = 1, 9000 do ` + add + ` end" 1 @ak`)
			r.plain("SET @alater 1 PX 115")
			time.Sleep(100 * time.Millisecond)
			r.check(`EVAL "return {redis.call('dbsize'), #redis.call('keys','*')}" 0`, "[1 1]")
		})
	}
}

// The key is due during an earlier hold, which ends in the entry that holds it again.
func TestAScriptCountsNoHeldKeyThatHasExpired(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.plain("SET @ak 1 PX 100")
		earlier := &crossgroupstate.Claim{Terms: crossgroupstate.NewTerms("earlier", 0, 0)}
		earlier.Keys = argsOf("@ak")
		r.cluster.Do(0, crossgroupstate.Hold(earlier)...)
		r.pass(200 * time.Millisecond)
		entry := [][]byte{dropCommand(earlier.ID), core.EncodeCommand(nil, 0, holdListing("listing", earlier.Keys...))}
		if _, err := r.Group(0).Propose(r.Context(), entry); err != nil || !r.hasStopped(0) {
			r.Fatal("expiry has not stopped: ", err)
		}
		r.pass(0)
		if keys, _ := r.cluster.Engine(0).Keys(0); keys != 0 {
			r.Error("the key is still counted")
		}
	})
}

// The transaction that reads may hold keys for which the one that has stopped expiry waits.
func TestAPreviewDoesNotWaitForAStop(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.tick()
		r.plain("SET @ak 1 PX 100")
		r.cluster.Do(0, holdListing("other")...)
		r.pass(200 * time.Millisecond)
		ctx, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		previews := &replicas{Coordinator: r.Coordinator, ctx: ctx, localWait: &localWait{}}
		previews.read([]int{0}, 0, func(int) []string { return argsOf("EXISTS @ak") })
		if ctx.Err() != nil || previews.failure != nil {
			r.Errorf("it has waited until %v, and failed with %v", ctx.Err(), previews.failure)
		}
	})
}

// A replica that has loaded a snapshot has the deadline of a held key in its index again.
func TestRepliesDuringAStopDoNotDependOnTheIndex(t *testing.T) {
	var replies []string
	for _, restarts := range []bool{false, true} {
		inRig(t, fmt.Sprint(restarts), func(r *rig) {
			r.plain("SET @ak 1 PX 100")
			hold := holdListing("script", argsOf("@ak")...)
			r.cluster.Do(0, hold...)
			time.Sleep(200 * time.Millisecond)
			r.cluster.Do(0, crossgroupstate.MoveStop("script", time.Now().UnixMilli())...)
			if time.Sleep(time.Millisecond); restarts {
				r.restart()
			}
			count := commands.InSlots(r.cluster.Map().Ring.SlotsOf(1), true, []string{"DBSIZE"})
			replies = append(replies, show(r.cluster.Do(0, hold...))+show(r.cluster.Do(0, count...)))
		})
	}
	if replies[0] != replies[1] {
		t.Errorf("replicas reply %s and %s", replies[0], replies[1])
	}
}

func TestRevokeWaitsForAScriptThatLists(t *testing.T) {
	inRig(t, "", func(r *rig) {
		id := r.grantLease(0, "9000")
		r.expect("LEASE DO "+id+" SET @ak 1", "OK")
		resume := r.pauseAt(logcmd.TxnDecide)
		script := r.start(`EVAL "return redis.call('dbsize')" 0`)
		if reply := r.cluster.Do(0, "LEASE", "REVOKE", id); !isHeld(reply) {
			r.Errorf("got %s", show(reply))
		}
		if reply := r.cluster.Do(0, "LEASE", "RENEW", id); reply.IsError() {
			r.Errorf("the renewal got %s", show(reply))
		}
		resume()
		script()
		r.cluster.Do(0, "LEASE", "REVOKE", id)
		r.expect("EXISTS @ak", "0")
	})
}

func TestExpiryResumesAfterTheCoordinatorHasDied(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.plain("SET @ak 1 PX 100")
		n := r.newNode()
		var dead atomic.Bool
		n.on(func(step string, _ int, apply func() ([][]byte, error)) ([][]byte, error) {
			if dead.CompareAndSwap(false, step == logcmd.TxnDecide); dead.Load() {
				return nil, errLost
			}
			return apply()
		})
		n.run(`EVAL "return redis.call('dbsize')" 0`)
		if !r.hasStopped(0) {
			r.Fatal("expiry has not stopped")
		}
		r.recoverFor(5 * time.Second)
		r.expect("EXISTS @ak", "0")
		r.expectNoRecords()
	})
}
