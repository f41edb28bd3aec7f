package crossgroup

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// Each of these has the count 1 while there is one key.
var countsOfKeys = map[string]string{
	"KEYS *":                                  "[@",
	"KEYS * ; DBSIZE":                         "[[@",
	"DBSIZE ; GET none":                       "[1 nil]",
	"DBSIZE ; QUEUEINFO none":                 "[1 ",
	"DBSIZE ; DEL none":                       "[1 0]",
	"SCAN 0 COUNT 1000 ; DBSIZE":              "[[0 [@",
	`EVAL "return #redis.call('keys','*')" 0`: "1",
	`EVAL_RO "return redis.call('dbsize')" 0`: "1",
	`EVAL_RO "return #redis.call('scan',0,'COUNT',1000)[2]" 1 @b`: "1",
}

func TestListingsSeeOneMoment(t *testing.T) {
	for line, want := range countsOfKeys {
		for _, version := range []int{features.Oldest, features.Latest} {
			inRig(t, fmt.Sprint(line, " ", version), func(r *rig) {
				r.version = version
				r.plain("SET @ajob 1")
				r.cluster.DelayReads(2, 3*time.Millisecond)
				mover := r.newNode()
				mover.delaySteps(time.Millisecond)
				var moving sync.WaitGroup
				moving.Go(func() {
					for range 20 {
						mover.check("RENAME @ajob @cjob", "OK")
						mover.check("RENAME @cjob @ajob", "OK")
					}
				})
				for range 20 {
					got := r.run(line)
					if !strings.HasPrefix(got, want) || strings.Count(got, "job") > 1 {
						r.Errorf("got %s", got)
					}
					time.Sleep(1700 * time.Microsecond)
				}
				moving.Wait()
			})
		}
	}
}

// Between the reads of two groups a key appears in the first, and then one leaves the second. No transaction is involved.
func TestListingsSeePlainCommandsInOrder(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.plain("SET @cjob 1")
		r.beforeView = func(int) {
			synctest.Wait()
			if r.plain("SET @ajob 1") == "OK" {
				r.plain("DEL @cjob")
			}
		}
		if got := r.run("KEYS *"); !strings.Contains(got, "job") {
			r.Errorf("got %s", got)
		}
	})
}

func TestScriptsThatCountKeysKeepTheirLimit(t *testing.T) {
	for _, count := range []string{"#redis.call('keys','*seat*')", "redis.call('dbsize')", "#redis.call('scan',0,'COUNT',1000)[2]"} {
		inRig(t, count, func(r *rig) {
			var clients sync.WaitGroup
			for i := range 8 {
				n := r.newNode()
				n.delaySteps(time.Millisecond)
				clients.Go(func() { n.run(fmt.Sprintf(`EVAL "if %s<3 then redis.call('set',KEYS[1],1) end" 1 seat%d`, count, i)) })
			}
			clients.Wait()
			r.check("DBSIZE ; GET none", "[3 nil]")
		})
	}
}

func TestListingOfStableNamesHoldsNothing(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.run("MSET @ak 1 @ck 1")
		n := r.newNode()
		n.beforeView = func(int) { r.expect("INCR @ck", "") }
		n.check("KEYS *", "[@ak @ck]")
		if n.logged > 0 {
			r.Error("it has used the log")
		}
	})
}

func TestWritersDoNotWaitForTheListingOfALocalReplica(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.Host(2, true)
		r.plain("LOCK @alock me 500")
		keys := r.table.Lookup("keys")
		list := keys.Data
		keys.Data = func(tx *store.Tx, args []string) resp.Reply {
			time.Sleep(time.Second)
			return list(tx, args)
		}
		reply := r.start("KEYS * ; QUEUEINFO @bq") // which always holds
		r.expect("SET @bnew 1", "OK")
		r.expect("DEL @alock", "1")
		if got := reply(); !strings.HasPrefix(got, "[[@alock] ") {
			r.Errorf("got %s", got)
		}
	})
}

func TestListingIsRepeatedIfItsHoldWasLost(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.plain("SET @cjob 1")
		n, once := r.newNode(), sync.Once{}
		n.beforeView = func(int) {
			once.Do(func() {
				for group := range 3 {
					for _, record := range recordsIn(r.cluster.Engine(group)) {
						r.cluster.Do(group, logcmd.TxnDrop, record.ID)
					}
				}
				synctest.Wait()
				r.expect("SET @ajob 1", "OK")
				r.expect("DEL @cjob", "1")
			})
		}
		n.check("KEYS * ; QUEUEINFO @bq", "[[@ajob] ")
	})
}

func TestWatchAbortsAListing(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.plain("SET @ck 1")
		work := commands.Transaction{Watched: []commands.Watched{{Key: tags.Replace("@ck"), Version: 99}}, Calls: []commands.Call{{Args: []string{"DBSIZE"}}}}
		if got := r.runArgs(work.Encode(true)); got != "nil" {
			r.Errorf("got %s", got)
		}
	})
}

func TestListingWaitsOnlyForCommittedTransactions(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.plain("SET @ajob 1")
		n := r.newNode()
		resume := r.pauseAt(logcmd.TxnDecide)
		rename := r.start("RENAME @ajob @cjob")
		n.check("KEYS *", "[@ajob]")
		resume()
		rename()
		var list func() string
		r.holding("MSET @cjob 2 @anew 1", func() { list = n.start("KEYS *") })
		if got := list(); got != "[@anew @cjob]" && got != "[@cjob @anew]" {
			r.Errorf("got %s", got)
		}
		if n.logged > 0 {
			r.Error("a listing has used the log")
		}
	})
}

func TestRenewalsPassAHoldOnAllGroups(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.plain("LOCK @alock me 500 ; SADD @apool m ; PEXPIREMEMBER @apool m 500 LEASE 0")
		resume := r.pauseAt(logcmd.TxnDecide)
		reply := r.start("INCR @cn ; DBSIZE")
		r.expect("LOCK @alock me 9000", "1")
		r.expect("PEXPIREMEMBER @apool m 9000 LEASE 0", "1")
		for _, other := range []string{"LOCK @alock rival 500", "LOCK @anew me 500", "UNLOCK @alock me", "PEXPIREMEMBER @apool m 0"} {
			r.expect(other, held)
		}
		resume()
		reply()
		r.expect("PTTL @alock", "9000")
	})
}
