package simulation

import (
	"strings"
	"sync"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testhook"
	"coordd/ring"
)

// Expiry waits for the leader only, so a renewal must not wait for its node's own replica.
func TestLeasedLockIsRenewedAtASlowerFollower(t *testing.T) {
	for _, flags := range []string{"--groups 2", "--groups 2 --replicas 1"} {
		t.Run(flags, func(t *testing.T) { simulate(t, 3, flags, renewAtSlowerFollower) })
	}
}

func renewAtSlowerFollower(t *testing.T, c *sim.Cluster) {
	const length = 4 * time.Second
	awaitSpreadLeaders()
	leader, follower, _ := roles(t, c)
	defer c.Observe(func(s sim.Step) {
		if s.Stage == testhook.Committed && s.Machine == sim.MachineOf(follower) && strings.Contains(string(s.Command), sim.Slow(length)) {
			time.Sleep(length) // it takes twice as long there
		}
	})()
	var holders sync.WaitGroup
	for leaseGroup := 1; leaseGroup <= 2; leaseGroup++ {
		conn, id := connect(t, follower), ""
		for id == "" || ring.New(2).Owner(ring.SlotOf(id)) != leaseGroup {
			id = conn.expect("LEASE GRANT 60000", "...").Str
		}
		for _, tag := range keysOfGroups(2) {
			conn, lock := connect(t, follower), "LEASE DO "+id+" LOCK "+tag+id+" holder 3000"
			token := conn.ask(lock)
			holders.Go(func() {
				time.Sleep(time.Second) // the script has begun
				if reply := conn.ask(lock + " TOKEN " + token[1:]); !isConfirmation(reply) {
					t.Errorf("not kept with a lease in group %d: %s got %s", leaseGroup, lock, reply)
				}
			})
		}
	}
	connect(t, leader).ask(slowScript(keysOfGroups(2)[0], length))
	holders.Wait()
}

// A replica that keeps up checks the lease itself, which saves a follower one round trip.
func TestLeaseDoTakesAsLongAsAReadAndAWrite(t *testing.T) {
	const roundTrip = 150 * time.Millisecond
	simulate(t, 3, "--groups 2", func(t *testing.T, c *sim.Cluster) {
		awaitSpreadLeaders()
		setRoundTrip(c, roundTrip)
		for _, n := range c.Nodes {
			conn := connect(t, n)
			id := conn.expect("LEASE GRANT 60000", "...").Str
			for _, key := range keysOfGroups(2) {
				requireDuration(t, 2*roundTrip, 3*roundTrip+roundTrip/2, func() {
					conn.expect("LEASE DO "+id+" SET "+key+" value", "OK")
				})
			}
		}
	})
}
