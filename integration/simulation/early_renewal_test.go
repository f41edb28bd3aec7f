package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testhook"
)

// An earlyRenewal has the commands for one hold.
type earlyRenewal struct {
	renew   string // with EARLY, for 60 s
	release string // replies 1 if the hold still exists
}

// earlyRenewals has each kind of hold that can be renewed with EARLY. acquire takes it for 5 s.
var earlyRenewals = []struct {
	name    string
	hasKey  bool
	acquire func(c *testConn, key string) earlyRenewal
}{
	{"lock", true, func(c *testConn, key string) earlyRenewal {
		token := c.expect("LOCK "+key+" me 5000", ":...").Int
		return earlyRenewal{fmt.Sprintf("LOCK %s me 60000 TOKEN %d EARLY", key, token), "UNLOCK " + key + " me"}
	}},
	{"reservation", true, func(c *testConn, key string) earlyRenewal {
		c.expect("RPUSH "+key+" job", ":1")
		ticket := c.expect("RESERVE "+key+" me PX 5000", "[...]").Elems[0].Int
		return earlyRenewal{fmt.Sprintf("EXTEND %s %d PX 60000 EARLY", key, ticket), fmt.Sprintf("ACK %s %d", key, ticket)}
	}},
	{"lease", false, func(c *testConn, _ string) earlyRenewal {
		id := strings.TrimPrefix(formatReply(c.expect("LEASE GRANT 5000", "...")), ":")
		return earlyRenewal{"LEASE RENEW " + id + " EARLY", "LEASE REVOKE " + id}
	}},
}

// slowWrite returns a command that stalls the group of a hash tag.
func slowWrite(tag string, d time.Duration) string {
	return fmt.Sprintf(`SET %sslow "%s"`, tag, sim.Slow(d))
}

// The followers' disks stall. A partition would show less, because it also stops the read of the
// registry that precedes COMMITTED.
func TestEarlyRenewalNeedsAQuorum(t *testing.T) {
	for _, kind := range earlyRenewals {
		for _, test := range []struct {
			stalled int // followers
			want    string
		}{{0, "COMMITTED"}, {1, "COMMITTED"}, {2, "-UNKNOWN ..."}} {
			t.Run(fmt.Sprintf("%s with %d stalled followers", kind.name, test.stalled), func(t *testing.T) {
				simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
					time.Sleep(10 * time.Second) // the leaders spread, and a new one cannot serve during a slow command
					leader := c.Leader(t)
					holder := connect(t, leader)
					hold := kind.acquire(holder, "key")
					block(t, leader, slowWrite("", 2*time.Second))
					for _, follower := range c.Others(leader)[:test.stalled] {
						sim.MachineOf(follower).SetSyncTime(15 * time.Second)
					}
					holder.expect(hold.renew, test.want)
				})
			})
		}
	}
}

// The renewal is committed behind the entry in which its group gives up the slot, so it must go to the new owner.
func TestEarlyRenewalFollowsItsSlot(t *testing.T) {
	for _, kind := range earlyRenewals {
		if !kind.hasKey {
			continue
		}
		t.Run(kind.name, func(t *testing.T) {
			simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
				time.Sleep(10 * time.Second) // the leaders spread
				keys := keysOfGroups(2)
				staying, moving := keys[0], keys[1]
				holder := connect(t, c.Nodes[0])
				hold := kind.acquire(holder, moving)
				stallSlotRelease(t, c, staying)
				if reply := holder.expect(hold.renew, "..."); reply.IsError() {
					t.Fatalf("the renewal failed: %s", reply.Str)
				}
				time.Sleep(15 * time.Second)
				holder.expect(hold.release, ":1")
			})
		})
	}
}

// stallSlotRelease starts a reshard from one group to two. It returns when the release of the slots is
// committed, but waits for a slow write. Both queue behind an earlier write, so they share a log entry.
func stallSlotRelease(t *testing.T, c *sim.Cluster, stayingTag string) {
	const queueTime = 4 * settleTime
	leader, follower, _ := roles(t, c)
	first, second := connect(t, leader), connect(t, follower)
	connect(t, leader).send("CLUSTER RESHARD START 2")
	awaitProposal(t, c, "load")
	first.send(slowWrite(stayingTag, queueTime))
	requireDuration(t, 0, settleTime, func() { awaitProposal(t, c, "release") })
	second.send(slowWrite(stayingTag, 2*time.Second))
	first.receive("OK")
	second.requireSilence(settleTime)
}

// awaitProposal returns when a node proposes a command with that name or argument.
func awaitProposal(t *testing.T, c *sim.Cluster, name string) {
	t.Helper()
	_, proposed := c.Aim([]string{name}, testhook.Proposed, failoverTime, func(sim.Hit) bool { return true })
	if !proposed {
		t.Fatalf("no node has proposed %s", name)
	}
}
