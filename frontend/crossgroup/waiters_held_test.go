package crossgroup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	crossgroupstate "coordd/commands/state/crossgroup"
)

// Whatever makes a group look at a lock's queue during a hold on all its keys, the waiters stay in it.
func TestLockWaitersKeepTheirPlacesWhileAGroupIsHeld(t *testing.T) {
	holds := map[string]func(*crossgroupstate.Claim){
		"for reading":     func(c *crossgroupstate.Claim) { c.ReadOnly = true },
		"for writing":     func(*crossgroupstate.Claim) {},
		"stopping expiry": func(c *crossgroupstate.Claim) { c.StopsExpiry = true },
	}
	for name, kind := range holds {
		for _, c := range []struct{ cause, ttl, line, holder, next string }{
			{"a waiter leaves", "9000", "coordd.unwait node 1 1", "holder", "second"},
			{"the lock expires", "100", "PING", "first", "second"},
		} {
			inRig(t, name+"/"+c.cause, func(r *rig) {
				r.plain("LOCK @ak holder " + c.ttl)
				for i, owner := range []string{"first", "second", "third"} {
					r.cluster.Do(0, argsOf(fmt.Sprintf("coordd.wait node 1 %d LOCK @ak %s 9000 WAIT 9000", i+1, owner))...)
				}
				claim := &crossgroupstate.Claim{Terms: crossgroupstate.NewTerms("other", 0, 0)}
				claim.All = true
				kind(claim)
				r.cluster.Do(0, crossgroupstate.Hold(claim)...)
				r.pass(150 * time.Millisecond)
				r.cluster.Do(0, argsOf(c.line)...)
				r.cluster.Do(0, crossgroupstate.Drop("other")...)
				r.pass(time.Millisecond)
				info := show(r.cluster.Do(0, argsOf("LOCKINFO @ak")...))
				if !strings.Contains(info, "owner "+c.holder) || !strings.Contains(info, "waiting 2 next "+c.next) {
					r.Errorf("LOCKINFO: %s", info)
				}
			})
		}
	}
}
