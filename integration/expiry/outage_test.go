package expiry

import (
	"testing"
	"time"

	"coordd/integration/cluster"
)

// An outage leaves a cluster without a working leader from begin until end.
type outage struct {
	name        string
	nodes       int
	spareLeader bool
	begin, end  func(*cluster.Node, cluster.T)
}

var outages = []outage{
	{"FollowersKilled", 3, true, (*cluster.Node).Kill, (*cluster.Node).Start},
	{"AllKilled", 3, false, (*cluster.Node).Kill, (*cluster.Node).Start},
	{"AllPaused", 3, false, (*cluster.Node).Pause, (*cluster.Node).Resume},
	{"SingleNodeStopped", 1, false, (*cluster.Node).Stop, (*cluster.Node).Start},
}

func (b binaries) testOutage(t *testing.T, o outage) {
	const (
		uptime    = time.Second
		leaseTTL  = 3 * time.Second
		downtime  = 4 * time.Second
		detection = time.Second // a leader may take this long to notice that it lost the quorum
	)
	c := start(t, b.new, o.nodes)
	c.WaitUpgraded(t)
	n, victims := c.Leader(t), c.Nodes
	if o.spareLeader {
		victims = c.Others(n)
	}
	create(t, n, "long", longTTL)
	time.Sleep(uptime)
	lockBefore, keyBefore := remaining(t, n, "long:lock"), remaining(t, n, "long:key")
	short := create(t, n, "short", leaseTTL)
	for _, v := range victims {
		o.begin(v, t)
	}
	if time.Since(short.created) < leaseTTL-detection { // otherwise they may have expired already
		short.outage = downtime - detection
	}
	time.Sleep(downtime)
	for _, v := range victims {
		o.end(v, t)
	}
	c.StartAll(t)

	if left := remaining(t, n, "long:lock"); left > lockBefore+rounding {
		t.Errorf("a lock had %v left before the outage and %v after it: more than the outage was added", lockBefore, left)
	}
	short.requireExpiry(t, n)
	if left := remaining(t, n, "long:key"); left > keyBefore-downtime {
		t.Errorf("a key had %v left before an outage of %v and %v after it", keyBefore, downtime, left)
	}
	c.RequireEqual(t, 1)
}
