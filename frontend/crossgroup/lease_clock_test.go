package crossgroup

import (
	"fmt"
	"testing"
	"time"

	"coordd/commands"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/internal/logcmd"
	"coordd/store"
)

// groupHolds has the kinds of holds on all keys of a group.
var groupHolds = map[string]func(*crossgroupstate.Claim){
	"for reading":     func(c *crossgroupstate.Claim) { c.ReadOnly = true },
	"for writing":     func(*crossgroupstate.Claim) {},
	"stopping expiry": func(c *crossgroupstate.Claim) { c.StopsExpiry = true },
}

// holdGroup holds the first group for a transaction with the ID "other", which has no coordinator.
func (r *rig) holdGroup(kind func(*crossgroupstate.Claim)) {
	claim := &crossgroupstate.Claim{Terms: crossgroupstate.NewTerms("other", 0, 0)}
	claim.All = true
	kind(claim)
	r.cluster.Do(0, crossgroupstate.Hold(claim)...)
}

// Any number of holds can follow each other, so only the silence of their node may stop the TTL of a lock.
func TestTTLsStopOnlyWhileAGroupIsHeldByASilentNode(t *testing.T) {
	const ttl = 60_000
	for name, kind := range groupHolds {
		for _, c := range []struct {
			name              string
			version, renewals int
			renewed           string
			silence           time.Duration
			counted           int // ms of each hold
		}{
			{"before the first renewal", store.FeatureV9, 0, "", renewInterval, 400},
			{"renewed", store.FeatureV9, 5, "other", 100 * time.Millisecond, 2100},
			{"silent", store.FeatureV9, 0, "", 5 * time.Second, 750},
			{"renewed, then silent", store.FeatureV9, 2, "other", 5 * time.Second, 800 + 750},
			{"only a waiting transaction is renewed", store.FeatureV9, 5, "waiting", 0, 750},
			{"renewed at version 8", store.FeatureV8, 5, "other", 0, 250},
		} {
			inRig(t, name+"/"+c.name, func(r *rig) {
				r.cluster.Engine(0).SetFeatureVersion(c.version)
				r.plain(fmt.Sprint("LOCK @ak holder ", ttl))
				waiting := &crossgroupstate.Claim{Terms: crossgroupstate.NewTerms("waiting", 0, 0), Entry: crossgroupstate.InTurn}
				waiting.All = true
				const holds = 3
				for range holds {
					r.holdGroup(kind)
					r.cluster.Do(0, crossgroupstate.Hold(waiting)...)
					for range c.renewals {
						time.Sleep(renewInterval)
						r.cluster.Do(0, crossgroupstate.Renew(c.renewed)...)
					}
					r.restart()
					time.Sleep(c.silence)
					r.cluster.Do(0, crossgroupstate.Drop("other", "waiting")...)
				}
				r.expect("PTTL @ak", fmt.Sprint(ttl-holds*c.counted))
			})
		}
	}
}

// A group that waits for a lost decider is in an outage, although the node that holds it is alive.
func TestTTLsStopWhileAHeldGroupWaitsForItsDecider(t *testing.T) {
	for down, want := range map[commands.GroupSet]string{0: "55000", 1 << 2: "59250"} {
		inRig(t, fmt.Sprint("down ", down), func(r *rig) {
			r.plain("LOCK @ak holder 60000")
			resume := r.pauseAt(logcmd.TxnDecide)
			reply := r.start("INCR @cn ; DBSIZE")
			r.node.mu.Lock()
			r.down = down
			r.node.mu.Unlock()
			time.Sleep(5 * time.Second)
			resume()
			if got := reply(); got != "[1 2]" {
				r.Error(got)
			}
			r.expect("PTTL @ak", want)
		})
	}
}
