//go:build linux

package integration

import (
	"testing"

	"coordd/integration/internal/rig"
)

func TestListingsPreferANodeThatIsNotCutOff(t *testing.T) {
	t.Parallel()
	c, isolate := rig.NewBehindProxies(t, "--request-timeout", requestTimeout)
	c.StartAll(t)
	c.WaitUpgraded(t)
	leader := c.Leader(t)
	cutOff := c.Others(leader)[0]
	seedListings(t, cutOff)
	isolate(cutOff)
	leader.Do(t, "LOCK", "newer", "host-2", "3600000")
	expectListing(t, shellSpec(t, cutOff, "locks"), statusStale, "host-1")
	expectListing(t, shellSpec(t, cutOff, "locks", "--addr", cutOff.Addr+","+leader.Addr), 0, "host-2")
}
