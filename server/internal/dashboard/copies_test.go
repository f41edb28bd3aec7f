package dashboard

import (
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands/machine"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/frontend/shard/shardtest"
)

func TestAGroupThatHasStoppedExpiryIsNoOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := shardtest.New(machine.Standalone(1).Table(), 1, nil)
		cluster.Do(0, "SET", "key", "1", "PX", "100")
		claim := &crossgroupstate.Claim{Terms: crossgroupstate.NewTerms("script", 0, 0), StopsExpiry: true}
		claim.All = true
		cluster.Do(0, crossgroupstate.Hold(claim)...)
		time.Sleep(200 * time.Millisecond)
		cluster.Do(0, crossgroupstate.Renew("script")...)
		began := time.Now()
		if c := confirmGroups(t.Context(), cluster.Node(nil, 0)); c.unconfirmed != 0 || time.Since(began) > 0 {
			t.Errorf("the groups %b have not answered after %v", c.unconfirmed, time.Since(began))
		}
	})
}
