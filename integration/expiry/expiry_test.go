package expiry

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"coordd/integration/internal/build"
	"coordd/internal/testing/testrig/cluster"
)

const (
	longTTL  = 30 * time.Minute      // outlasts a test, but not a clock step
	rounding = 20 * time.Millisecond // of log time, over several leaders
)

// create makes a key, a lock and a set member with a TTL. The function that it returns waits for
// all to expire. It fails if one does so early, counting an extension of the lock and the member.
func create(t *testing.T, n *cluster.Node, name string, ttl time.Duration) (requireExpiry func(extension time.Duration)) {
	created, ms := time.Now(), fmt.Sprint(ttl.Milliseconds())
	n.Do(t, "SET", name+":key", "v", "PX", ms)
	n.Do(t, "LOCK", name+":lock", "owner", ms)
	n.Do(t, "SADD", name+":set", "m")
	n.Do(t, "PEXPIREMEMBER", name+":set", "m", ms)
	return func(extension time.Duration) {
		cluster.Poll(t, 30*time.Second, name+" to expire", func() (err error) {
			for key, least := range map[string]time.Duration{name + ":key": ttl, name + ":lock": ttl + extension, name + ":set": ttl + extension} {
				if n.Do(t, "EXISTS", key).Int > 0 {
					err = fmt.Errorf("%s exists", key)
				} else if age := time.Since(created); age+rounding < least {
					t.Fatalf("%s expired within %v, want at least %v", key, age, least)
				}
			}
			return err
		})
	}
}

func remaining(t *testing.T, n *cluster.Node, key string) time.Duration {
	t.Helper()
	return time.Duration(n.Do(t, "PTTL", key).Int) * time.Millisecond
}

// checkWallTime returns an error unless n reads absolute deadlines by real time.
func checkWallTime(t *testing.T, n *cluster.Node) error {
	began := time.Now()
	n.Do(t, "SET", "absolute", "v", "PXAT", fmt.Sprint(began.Add(longTTL).UnixMilli()))
	if left := remaining(t, n, "absolute"); (left - longTTL).Abs() > time.Since(began)+time.Minute {
		return fmt.Errorf("a deadline %v from now has a TTL of %v", longTTL, left)
	}
	return nil
}

// It compiles two servers with a clock that can be set.
func TestFutureLogTime(t *testing.T) {
	cluster.ReleaseOnly(t)
	release, current := build.Releases()[0].Source(t), build.Current(t)
	oldBinary, newBinary := release.Build(t, release.ClockPatch()), current.Build(t, current.ClockPatch())
	t.Run("OneNode", func(t *testing.T) { testFutureLogTime(t, oldBinary, newBinary, 1) })
	t.Run("ThreeNodes", func(t *testing.T) { testFutureLogTime(t, oldBinary, newBinary, 3) })
}

// One write under a fast clock leaves the release's log time an hour ahead.
func testFutureLogTime(t *testing.T, oldBinary, newBinary string, nodes int) {
	t.Parallel()
	c, clock := cluster.New(t, cluster.Options{Binary: oldBinary, Nodes: nodes}), build.Clock(filepath.Join(t.TempDir(), "clock"))
	for _, n := range c.Nodes {
		n.Env = []string{clock.Env()}
	}
	c.StartAll(t)
	n := c.Nodes[0]
	for _, offset := range []time.Duration{time.Hour, 0} {
		if err := clock.Set(offset, 0); err != nil {
			t.Fatal(err)
		}
		n.Do(t, "INCR", "writes")
	}
	if checkWallTime(t, n) == nil {
		t.Fatal("the release's log time is not in the future")
	}
	create(t, n, "long", longTTL)
	requireExpiry := create(t, n, "frozen", time.Second)
	for _, each := range c.Nodes {
		each.Stop(t)
		each.Binary = newBinary
	}
	c.StartAll(t)
	c.WaitUpgraded(t)
	requireExpiry(0)
	cluster.Poll(t, time.Minute, "wall time to follow the clocks", func() error { return checkWallTime(t, n) })
	requireCorrectTime := func(stage string) {
		create(t, n, stage, time.Second)(0)
		key, lock := remaining(t, n, "long:key"), remaining(t, n, "long:lock")
		if err := checkWallTime(t, n); err != nil || min(key, lock) <= 0 || max(key, lock) > longTTL || n.Do(t, "SCARD", "long:set").Int != 1 {
			t.Fatalf("%s: TTLs of %v are now %v and %v, or a member has expired (error: %v)", stage, longTTL, key, lock, err)
		}
	}
	requireCorrectTime("upgraded")
	c.KillAll(t)
	c.StartAll(t)
	requireCorrectTime("restarted")
}

// SIGSTOP also stops the nodes' timers, which a simulated pause does not.
func TestAllPaused(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the server")
	}
	t.Parallel()
	binary, err := cluster.Build("../..", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	const (
		ttl       = 3 * time.Second
		downtime  = 4 * time.Second
		detection = time.Second // a leader may take this long to notice that it lost the quorum
	)
	c := cluster.Start(t, cluster.Options{Binary: binary})
	c.WaitUpgraded(t)
	n := c.Leader(t)
	create(t, n, "long", longTTL)
	time.Sleep(time.Second)
	lock, key, began := remaining(t, n, "long:lock"), remaining(t, n, "long:key"), time.Now()
	requireExpiry, extension := create(t, n, "short", ttl), time.Duration(0)
	for _, each := range c.Nodes {
		each.Pause(t)
	}
	if time.Since(began) < ttl-detection { // otherwise they may have expired already
		extension = downtime - detection
	}
	time.Sleep(downtime)
	for _, each := range c.Nodes {
		each.Resume(t)
	}
	c.StartAll(t)
	if left := remaining(t, n, "long:lock"); left > lock+rounding {
		t.Errorf("a lock had %v left before the pause and %v after it", lock, left)
	}
	requireExpiry(extension)
	if left := remaining(t, n, "long:key"); left > key-downtime {
		t.Errorf("a key had %v left before a pause of %v and %v after it", key, downtime, left)
	}
	c.RequireEqual(t, 1)
}
