//go:build linux

package integration

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/faultfs"
	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// endsWithin is how long a node may take to end after its disk has failed; a log
// that hangs is given 20 s.
const endsWithin = 60 * time.Second

// requireFailure waits until a node has ended by itself, and wants a line of its log.
func requireFailure(t *testing.T, n *cluster.Node, says ...string) {
	t.Helper()
	code, err := n.Process().ExitCode(endsWithin)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(n.Log()), "\n")
	last := lines[len(lines)-1]
	if code != 1 || slices.ContainsFunc(says, func(s string) bool { return !strings.Contains(last, s) }) {
		t.Errorf("%s ended with code %d and said %q, nothing of %q", n.Name, code, last, says)
	}
}

// sick is a cluster on disks that can be broken, with its leader's.
type sick struct {
	*cluster.Cluster
	leader *cluster.Node
	disk   *faultfs.FS
	disks  []*faultfs.FS
}

func startSick(t *testing.T, args ...string) sick {
	t.Helper()
	c := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Args: args})
	disks := onDisks(t, c, faultfs.Options{})
	c.StartAll(t)
	leader := c.Leader(t)
	return sick{c, leader, disks[slices.Index(c.Nodes, leader)], disks}
}

// requireLife has a node that ended start again, with all of a journal.
func (s sick) requireLife(t *testing.T, n *cluster.Node, j *journal) {
	t.Helper()
	j.end()
	n.Start(t)
	n.WaitReady(t)
	j.require(t, n)
	s.RequireEqual(t, 1)
}

// A leader whose disk fails an fsync once ends, though the next fsync would say
// that all is well: what it did not write it never acknowledges, and it does not
// count on it after the loss of power that such a disk is near to. Clients of
// other nodes see a pause.
func TestAFailedFsyncEndsTheLeader(t *testing.T) {
	t.Parallel()
	s := startSick(t)
	j := startJournal(t, s.Others(s.leader)[0], "j", 4, 100)
	defer j.end()
	j.waitFor(t, 100)
	fault := s.disk.SyncError(faultfs.Logs, 1)
	requireFailure(t, s.leader, "could not be written", "input/output error")
	if fault.Hits() != 1 {
		t.Errorf("%d calls of fsync failed", fault.Hits())
	}
	j.waitFor(t, j.total()+100)
	losePower(t, s.disk, nil)
	s.requireLife(t, s.leader, j)
}

// A vote that cannot be written is not given: the node ends.
func TestAFailedFsyncOfAVoteEndsTheNode(t *testing.T) {
	t.Parallel()
	s := startSick(t)
	j := startJournal(t, s.Others(s.leader)[0], "j", 4, 100)
	j.waitFor(t, 100)
	j.end()
	voter := s.Others(s.leader)[1]
	disk := s.disks[slices.Index(s.Nodes, voter)]
	disk.SyncError(faultfs.Votes, 1)
	s.leader.Kill(t) // both others vote, be it for themselves
	requireFailure(t, voter, "term or vote could not be written", "input/output error")
	losePower(t, disk, nil)
	voter.Start(t)
	voter.WaitReady(t)
	s.requireLife(t, s.leader, j)
}

// A snapshot whose fsync fails is none: the log is not cut behind it, writes go
// on, and the next one is as good as any.
func TestAFailedFsyncOfASnapshot(t *testing.T) {
	t.Parallel()
	s := startSick(t, often...)
	var faults []*faultfs.Fault
	for _, disk := range s.disks {
		faults = append(faults, disk.SyncError("state.bin", 1))
	}
	j := startJournal(t, s.leader, "j", 1, 100)
	defer j.end()
	cluster.Poll(t, cluster.EqualWithin, "failed snapshots, and others after them", func() error {
		for i, n := range s.Nodes {
			r, err := n.Raft(1)
			if err == nil && (faults[i].Hits() == 0 || r.Snapshot == 0) {
				err = fmt.Errorf("%s: %d failed, snapshot up to %d", n.Name, faults[i].Hits(), r.Snapshot)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	s.KillAll(t)
	j.end()
	for _, disk := range s.disks {
		losePower(t, disk, nil)
	}
	s.StartAll(t)
	j.require(t, s.leader)
	s.RequireEqual(t, 1)
}

// A leader whose disk hangs is followed by another one, and its own clients are
// served by that; when the disk answers again it goes on as a follower.
func TestALeaderWithAHangingDisk(t *testing.T) {
	t.Parallel()
	s := startSick(t)
	others := s.Others(s.leader)
	here, there := startJournal(t, s.leader, "here", 2, 100), startJournal(t, others[0], "there", 2, 100)
	defer here.end()
	defer there.end()
	here.waitFor(t, 100)
	there.waitFor(t, 100)
	// A node that cannot apply entries stops accepting writes soon after it is
	// deposed, so these are sent at once. Only the next leader can commit them.
	const inFlight = 50
	client := s.leader.Dial(t)
	hang := s.disk.SyncHang(faultfs.Logs, 0)
	if err := client.Write([]byte(strings.Repeat("INCR in-flight\r\n", inFlight))); err != nil {
		t.Fatal(err)
	}
	cluster.LeaderOf(t, others)
	for i := range int64(inFlight) {
		if reply, err := client.Receive(); err != nil || reply.Int != i+1 {
			t.Fatalf("INCR %d on the hanging node: %+v, %v", i+1, reply, err)
		}
	}
	there.waitFor(t, there.total()+50)
	if hang.Waiting() == 0 {
		t.Error("the disk did not hang")
	}
	hang.Heal()
	here.end()
	there.end()
	here.require(t, s.leader)
	there.require(t, s.leader)
	s.RequireEqual(t, 1)
	if strings.Contains(s.leader.Log(), "has hung") || !s.leader.Running() {
		t.Errorf("the node did not outlive it:\n%s", s.leader.Log())
	}
}

// A disk that hangs for long is as bad as one that fails.
func TestADiskThatHangsForLongEndsTheNode(t *testing.T) {
	t.Parallel()
	s := startSick(t)
	j := startJournal(t, s.Others(s.leader)[0], "j", 4, 100)
	defer j.end()
	j.waitFor(t, 100)
	hang := s.disk.SyncHang(faultfs.Logs, 0)
	requireFailure(t, s.leader, "has hung for 20s")
	j.waitFor(t, j.total()+100)
	hang.Heal()
	losePower(t, s.disk, nil)
	s.requireLife(t, s.leader, j)
}

// large is a value of which 64 fill a file of raft-wal's.
var large = strings.Repeat("x", 1<<20)

// replayWithin bounds reading a full log segment back through FUSE.
const replayWithin = 2 * time.Minute

// pourLarge writes large values until one is not acknowledged, or until is
// closed, and returns how many were.
func pourLarge(n *cluster.Node, until <-chan struct{}) (acknowledged int, err error) {
	c, err := cluster.Dial(n.Addr)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	for ; ; acknowledged++ {
		select {
		case <-until:
			return acknowledged, nil
		default:
		}
		reply, err := c.Do("SET", "large:"+strconv.Itoa(acknowledged), large)
		if err == nil && reply.Kind != resp.SimpleKind {
			err = errors.New(reply.Str)
		}
		if err != nil {
			return acknowledged, err
		}
	}
}

func requireLarge(t *testing.T, n *cluster.Node, acknowledged int) {
	t.Helper()
	for i := range acknowledged {
		if reply := n.Do(t, "STRLEN", "large:"+strconv.Itoa(i)); reply.Int != int64(len(large)) {
			t.Fatalf("large:%d of %d acknowledged has %d bytes on %s", i, acknowledged, reply.Int, n.Name)
		}
	}
}

// A leader whose disk is full ends and says so, while clients of other nodes see
// a pause. It ends again as long as there is no room, and then goes on.
func TestAFullDiskForTheLeadersLog(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"wal", "bolt"} {
		t.Run(kind, func(t *testing.T) {
			s := startSick(t, "--raft-log", kind)
			other := s.Others(s.leader)[0]
			fault := s.disk.Full(faultfs.Logs)
			acknowledged, err := pourLarge(other, s.leader.Process().Exited())
			if err != nil {
				t.Fatalf("after %d writes: %v", acknowledged, err)
			}
			requireFailure(t, s.leader, "the disk is full", "free disk space and restart the node")
			writeEntries(t, other, "then:", 100)
			s.leader.Start(t)
			requireFailure(t, s.leader, "the disk is full")
			if fault.Hits() < 2 {
				t.Errorf("the disk was full %d times", fault.Hits())
			}
			fault.Heal()
			s.leader.Start(t)
			cluster.Poll(t, replayWithin, "the node to catch up", func() error { return answers(s.leader) })
			requireLarge(t, s.leader, acknowledged)
			requireEntries(t, s.leader, "then:", 100)
			s.RequireEqual(t, 1)
		})
	}
}

// When all disks are full, nothing is acknowledged that is not there afterwards.
func TestFullDisksForAllLogs(t *testing.T) {
	t.Parallel()
	s := startSick(t)
	for _, disk := range s.disks {
		disk.Full(faultfs.Logs)
	}
	acknowledged, err := pourLarge(s.Others(s.leader)[0], nil)
	if err == nil || acknowledged == 0 {
		t.Fatalf("%d writes, and then %v", acknowledged, err)
	}
	t.Logf("%d writes, and then %v", acknowledged, err)
	s.KillAll(t)
	for _, disk := range s.disks {
		disk.Heal()
		losePower(t, disk, nil)
	}
	s.StartAll(t)
	requireLarge(t, s.leader, acknowledged)
	writeEntries(t, s.leader, "then:", 100)
	s.RequireEqual(t, 1)
}

// Without room for snapshots writes go on, the log grows, nothing half-written
// is left, and with room snapshots are taken again.
func TestFullDisksForSnapshots(t *testing.T) {
	t.Parallel()
	s := startSick(t, often...)
	var faults []*faultfs.Fault
	for _, disk := range s.disks {
		faults = append(faults, disk.Full(faultfs.Snapshots))
	}
	before, err := s.leader.Raft(1)
	if err != nil {
		t.Fatal(err)
	}
	writeEntries(t, s.leader, "k:", 500)
	for i, n := range s.Nodes {
		r, err := n.Raft(1)
		if err != nil || r.Snapshot > before.Applied || faults[i].Hits() == 0 {
			t.Errorf("%s: snapshot up to %d, %d refusals, %v", n.Name, r.Snapshot, faults[i].Hits(), err)
		}
		faults[i].Heal()
	}
	cluster.Poll(t, cluster.EqualWithin, "snapshots", func() error {
		for _, n := range s.Nodes {
			r, err := n.Raft(1)
			if err == nil && r.Snapshot < 500 {
				err = fmt.Errorf("%s has one up to %d", n.Name, r.Snapshot)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	for _, n := range s.Nodes {
		n.Stop(t)
		if left, _ := filepath.Glob(filepath.Join(n.Dir, "group-*", "snapshots", "*.tmp")); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
		requireWhole(t, n.Dir)
	}
	fault := s.disk.Full(faultfs.Snapshots)
	s.leader.Start(t)
	requireFailure(t, s.leader, "the disk is full", "free disk space and restart the node")
	fault.Heal()
	s.StartAll(t)
	requireEntries(t, s.leader, "k:", 500)
	s.RequireEqual(t, 1)
}
