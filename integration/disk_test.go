//go:build linux

package integration

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"
	"time"

	"coordd/integration/internal/faultfs"
	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// onDisks puts the folder of each node of a cluster that has not been started
// on a disk of its own that can be broken, in the order of the nodes.
func onDisks(t *testing.T, c *cluster.Cluster, o faultfs.Options) []*faultfs.FS {
	t.Helper()
	short.Skip(t)
	faultfs.Require(t)
	var disks []*faultfs.FS
	for _, n := range c.Nodes {
		disk, err := faultfs.Mount(n.Dir, o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := disk.Close(); err != nil {
				t.Error(err)
			}
		})
		disks = append(disks, disk)
	}
	return disks
}

// losePower takes from a disk what was not synced; with r some of it survives.
func losePower(t *testing.T, disk *faultfs.FS, r *rand.Rand) {
	t.Helper()
	loss, err := disk.PowerLoss(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("power lost: %+v", loss)
}

const powerRounds = 6

// All nodes lose their power at once, under load: what was acknowledged was on
// a majority of disks, so all of it is there, and the replicas agree. In every
// other round some of what was not synced survives, as on real disks.
func TestPowerLossOfAll(t *testing.T) {
	t.Parallel()
	for what, strict := range map[string]bool{"names with their files": false, "names with their folders": true} {
		t.Run(what, func(t *testing.T) { powerLossOfAll(t, faultfs.Options{StrictNames: strict}) })
	}
}

func powerLossOfAll(t *testing.T, o faultfs.Options) {
	r := rand.New(rand.NewPCG(seed(t), 0))
	c := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Args: often})
	disks := onDisks(t, c, o)
	c.StartAll(t)
	var journals []*journal
	for round := range powerRounds {
		for i, n := range c.Nodes {
			j := startJournal(t, n, fmt.Sprintf("r%d.%d", round, i), 4, 100)
			defer j.end()
			journals = append(journals, j)
			j.waitFor(t, int64(50+r.IntN(200)))
		}
		c.KillAll(t)
		for _, disk := range disks {
			var some *rand.Rand
			if round%2 == 1 {
				some = r
			}
			losePower(t, disk, some)
		}
		c.StartAll(t)
		for _, j := range journals {
			j.require(t, c.Nodes[round%3])
		}
		c.RequireEqual(t, 1)
	}
	for _, n := range c.Nodes {
		n.Stop(t)
		requireWhole(t, n.Dir)
	}
}

// What a killed node had written and not synced is there at its next start, which
// relies on it and tells others of it. So the start must sync it.
func TestWhatAKilledNodeHasLeftSurvivesPowerLoss(t *testing.T) {
	for _, left := range []struct {
		what, file string
		synced     int // calls of fsync that let a change be seen
	}{
		{"an entry", "*.wal", 0},
		{"a cut of the log", "wal-meta.db", 1},
		{"a snapshot", "meta.sum*", 0},
	} {
		t.Run(left.what, func(t *testing.T) {
			c := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Args: often})
			disk, n := onDisks(t, c, faultfs.Options{StrictNames: true})[0], c.Nodes[0]
			c.StartAll(t)
			hang := disk.SyncHang(left.file, left.synced)
			go func() {
				for err := error(nil); err == nil; {
					_, err = cluster.Do(n.Addr, "SET", "k", "v")
				}
			}()
			cluster.Poll(t, cluster.ReadyWithin, "a call of fsync that hangs", func() error {
				if hang.Waiting() == 0 {
					return errors.New("none does")
				}
				return nil
			})
			c.KillAll(t)
			hang.Heal()
			n.Start(t) // without a quorum it writes nothing new
			cluster.Poll(t, cluster.ReadyWithin, "the end of loading", func() error {
				if reply, err := cluster.Do(n.Addr, "PING"); err != nil || reply.IsError() {
					return fmt.Errorf("PING: %v, %v", reply, err)
				}
				return nil
			})
			n.Kill(t)
			before := reach.FindAllString(requireWhole(t, n.Dir), -1)
			losePower(t, disk, nil)
			after := reach.FindAllString(requireWhole(t, n.Dir), -1)
			if len(before) == 0 || !slices.Equal(before, after) {
				t.Errorf("a start goes by %q, and the disk has %q", before, after)
			}
		})
	}
}

// reach is what a check says of each log and each snapshot.
var reach = regexp.MustCompile(`entries \d+ to \d+|up to entry \d+`)

// sweep is how many calls of fsync a node's first start takes at most.
const sweep = 200

// A node loses its power at any moment of its first start, as far as the disk can
// tell: at each call of fsync. It starts again, and serves, also where some
// survives of what was not synced.
func TestPowerLossWhileAFolderIsMade(t *testing.T) {
	cluster.ReleaseOnly(t)
	t.Parallel()
	r := rand.New(rand.NewPCG(seed(t), 0))
	for at := range sweep {
		c := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1})
		disk, n := onDisks(t, c, faultfs.Options{StrictNames: true})[0], c.Nodes[0]
		hang := disk.SyncHang(faultfs.Everything, at)
		n.Start(t)
		ready := false
		cluster.Poll(t, cluster.ReadyWithin, "a call of fsync, or an answer", func() error {
			if hang.Waiting() > 0 {
				return nil
			}
			err := answers(n)
			ready = err == nil
			return err
		})
		n.Kill(t)
		var some *rand.Rand
		if r.IntN(2) == 0 {
			some = r
		}
		losePower(t, disk, some)
		hang.Heal()
		n.Start(t)
		n.WaitReady(t)
		writeEntries(t, n, "k:", 3)
		n.Stop(t)
		requireWhole(t, n.Dir)
		if ready {
			t.Logf("a first start calls fsync %d times", at)
			return
		}
	}
	t.Errorf("a first start calls fsync more than %d times", sweep)
}

// halfMade is how often what a failed fsync leaves of a new file is drawn: heads without
// bodies, bodies without heads.
const halfMade = 12

// The file of terms and votes is being made when its disk fails an fsync, and some of it
// survives. Nobody has voted yet, so nothing is damaged, and the node starts.
func TestVotesThatWereNeverMade(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(seed(t), 0))
	for range halfMade {
		c := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1})
		disk, n := onDisks(t, c, faultfs.Options{})[0], c.Nodes[0]
		disk.SyncError(faultfs.Votes, 1)
		n.Start(t)
		requireFailure(t, n, "stable.db", "input/output error")
		losePower(t, disk, r)
		n.Start(t)
		n.WaitReady(t)
		n.Stop(t)
	}
}

// answers asks for an answer that takes a leader, without much patience: the
// disk may have hung since one last looked.
func answers(n *cluster.Node) error {
	c, err := cluster.Dial(n.Addr)
	if err != nil {
		return err
	}
	defer c.Close()
	c.Timeout = 200 * time.Millisecond
	reply, err := c.Do("DBSIZE")
	if err == nil && reply.IsError() {
		err = errors.New(reply.Str)
	}
	return err
}
