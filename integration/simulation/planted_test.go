package simulation

import (
	"fmt"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"coordd/integration/internal/build"
)

// plantedVariable selects the bug of a binary that has them all.
const plantedVariable = "PLANTED_BUG"

// plantedHistories is how many histories a bug may survive. One or two usually find it.
const plantedHistories = 20

// A plantedBug breaks one guarantee, and so tests a checker.
type plantedBug struct {
	name    string
	history string       // the choices of the histories that look for it
	edits   []build.Edit // PLANTED is true if the bug is selected
}

var plantedBugs = []plantedBug{
	// A leader reads without asking whether it still leads.
	{"read-unconfirmed", "groups=1 workloads=keys actions=firewall", []build.Edit{
		{File: "raftfsm/internal/readindex/confirm.go", Old: "\t\tc.gather(claims, voters, body)\n",
			New: "if PLANTED { for _, cl := range claims { cl.need = 0 } } else { c.gather(claims, voters, body) }\n"},
	}},
	// The log acknowledges entries 300 ms before it writes them.
	{"reply-before-fsync", "groups=1 workloads=keys,appends actions=outage", []build.Edit{
		{File: "raftfsm/internal/storage/append.go", Old: "\terr := l.Backend.StoreLogs(withChecksums(logs))\n",
			New: "if PLANTED { l.writeLater(logs); l.writing.Store(0); watch.stop(); return nil }\nerr := l.Backend.StoreLogs(withChecksums(logs))\n"},
		{File: "raftfsm/internal/storage/append.go", Old: "\treturn l.Backend.LastIndex()\n", New: "if PLANTED { return l.toldIndex() }\nreturn l.Backend.LastIndex()\n"},
		{File: "raftfsm/internal/storage/log.go", Old: "\tl.mu.Lock()\n\tl.tail, l.bytes = nil, 0\n", New: "awaitLater(l)\nl.mu.Lock()\nl.tail, l.bytes = nil, 0\n"},
		{File: "raftfsm/internal/storage/log.go", Old: "\terr := l.ReadFromDisk(index, log)\n", New: "awaitLater(l)\nerr := l.ReadFromDisk(index, log)\n"},
	}},
	// A term or vote is written 10 s after it was given.
	{"vote-unsynced", "groups=1 workloads=keys actions=kill,outage", []build.Edit{
		{File: "raftfsm/internal/storage/stable.go", Old: "\tif err := s.store.Set(records); err != nil {\n",
			New: "if PLANTED { s.setLater(records) } else if err := s.store.Set(records); err != nil {\n"},
		{File: "raftfsm/internal/storage/stable.go", Old: "\tb, err := s.store.Get(key)\n",
			New: "b, err := s.store.Get(key)\nif v, ok := unsynced.Load([2]any{s.store, string(key)}); ok { b, err = v.([]byte), nil }\n"},
	}},
	// Commands that are resent after a change of leader are applied again. Nodes without a replica
	// resend the most, because they cannot take the replies from their own state machine.
	{"no-dedup", "nodes=5 replicas=3 groups=1 sync-ms=50 workloads=appends actions=kill,firewall", []build.Edit{
		{File: "raftfsm/internal/fsm/fsm.go", Old: "\tfresh   int // how many of its commands are new\n", New: "fresh, again int\n"},
		{File: "raftfsm/internal/fsm/fsm.go", Old: "\t\tif s.Next() > w.Next {\n",
			New: "if old := s.Cmds[:min(w.Next, s.Next())-s.First]; PLANTED && len(old) > 0 {\n" +
				"p.again, fresh = len(old), append(fresh[:len(fresh):len(fresh)], old...) }\nif s.Next() > w.Next {\n"},
		{File: "raftfsm/internal/fsm/fsm.go", Old: "\t\tw.Record(", New: "replies = replies[p.again:]\nw.Record("},
	}},
	// Log time follows the leader's wall clock.
	{"wall-clock-time", "groups=1 workloads=deadlines,leases actions=clock-step", []build.Edit{
		{File: "raftfsm/internal/clock/clock.go", Old: "\tif c.monotonic {\n\t\tc.last = max", New: "if c.monotonic && !PLANTED {\nc.last = max"},
	}},
	// A slot move leaves out the last changes before the switch.
	{"move-loses-writes", "groups=2 workloads=keys,across-groups actions=reshard,slow-link", []build.Edit{
		{File: "commands/move/transfer.go", Old: ".encode(hooks)\n\tif err := a.export(ctx, f); err != nil {\n",
			New: ".encode(hooks)\nif PLANTED { f.Release() } else if err := a.export(ctx, f); err != nil {\n"},
	}},
	// A replica expires keys by its own clock.
	{"local-expiry", "groups=1 workloads=deadlines actions=kill,pause", []build.Edit{
		{File: "store/keys.go", Old: "Leases && tx.s.head.reached(e.expiry())\n",
			New: "Leases && (tx.s.head.reached(e.expiry()) || PLANTED && tx.WallTime(e.expiry()) <= time.Now().UnixMilli())\n"},
		{File: "store/keys.go", Old: "import (\n", New: "import (\n\"time\"\n"},
	}},
	// CHANGES FROM 0 leaves out changes to keys that it has already sent.
	{"changes-torn-state", "groups=1 workloads=changes actions=slow-link", []build.Edit{
		{File: "commands/changes/page.go", Old: "r.found.add(record[recordHead:], count, r.wasScanned)", New: "if !PLANTED { r.found.add(record[recordHead:], count, r.wasScanned) }"},
	}},
	// A group's new leader does not ask which leases have ended elsewhere.
	{"lease-end-missed", "groups=3 workloads=leases actions=kill,power-loss", []build.Edit{
		{File: "commands/lease/follower.go", Old: "missed && !f.doubtAll(ctx, g, w)", New: "missed && !PLANTED && !f.doubtAll(ctx, g, w)"},
	}},
	// Recovery drops the holds of a transaction without asking its decider.
	{"recovery-aborts", "groups=3 workloads=across-groups actions=aim aim=coordd.txn-decide", []build.Edit{
		{File: "commands/crossgroup/recovery.go", Old: "if r.Phase != waiting {", New: "if r.Phase != waiting && !PLANTED {"},
	}},
	// Commands do not wait for a transaction across groups that holds their keys.
	{"holds-ignored", "groups=3 workloads=across-groups actions=slow-route", []build.Edit{
		{File: "commands/crossgroup/steps.go", Old: "\t\tm.tx.Hold(key)\n", New: "if !PLANTED { m.tx.Hold(key) }\n"},
	}},
}

// plantedStorage does the delayed writes, in their order.
const plantedStorage = `package storage

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

var unsynced, lastLater sync.Map

func later(of any, by time.Duration, f func()) {
	done := make(chan struct{})
	previous, _ := lastLater.Swap(of, done)
	time.AfterFunc(by, func() {
		if previous != nil {
			<-previous.(chan struct{})
		}
		f()
		close(done)
	})
}

func awaitLater(of any) {
	if done, ok := lastLater.Load(of); ok {
		<-done.(chan struct{})
	}
}

func (l *Log) writeLater(logs []*raft.Log) {
	later(l, 300*time.Millisecond, func() {
		if l.Backend.StoreLogs(withChecksums(logs)) == nil {
			_ = l.mark.raise(logs[len(logs)-1].Index)
		}
	})
}

func (l *Log) toldIndex() (uint64, error) {
	l.mu.RLock()
	n, first := uint64(len(l.tail)), l.first
	l.mu.RUnlock()
	if n > 0 {
		return first + n - 1, nil
	}
	awaitLater(l)
	return l.Backend.LastIndex()
}

func (s Stable) setLater(records map[string][]byte) {
	for key, record := range records {
		unsynced.Store([2]any{s.store, key}, record)
	}
	later(s.store, 10*time.Second, func() { _ = s.store.Set(records) })
}
`

// plantedOverlay returns the argument of go build -overlay for a source tree with all the bugs.
func plantedOverlay(t *testing.T) string {
	patch := build.Patch{Files: map[string]string{"raftfsm/internal/storage/later.go": plantedStorage}}
	for _, bug := range plantedBugs {
		for _, e := range bug.edits {
			dir := path.Dir(e.File)
			e.New = strings.ReplaceAll(e.New, "PLANTED", fmt.Sprintf("(plantedBug == %q)", bug.name))
			patch.Edits = append(patch.Edits, e)
			patch.Files[dir+"/planted.go"] = fmt.Sprintf("package %s\nimport \"os\"\nvar plantedBug = os.Getenv(%q)\n", path.Base(dir), plantedVariable)
		}
	}
	overlay, err := build.WriteOverlay(build.Current(t).Root, t.TempDir(), patch)
	if err != nil {
		t.Fatal(err)
	}
	return overlay
}

func TestPlantedBugsAreCaught(t *testing.T) {
	overlay := plantedOverlay(t) // which checks that the edits still apply
	if testing.Short() {
		t.Skip("compiles the server again")
	}
	t.Parallel()
	binary := filepath.Join(t.TempDir(), "planted.test")
	if out, err := exec.Command("go", "test", "-c", "-vet=off", "-overlay", overlay, "-o", binary, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, bug := range plantedBugs {
		t.Run(bug.name, func(t *testing.T) {
			for seed := 1; seed <= plantedHistories; seed++ {
				spec := fmt.Sprintf("seed=%d %s %s", seed, plainCluster, bug.history)
				result := runChild(t.Context(), binary, spec, plantedVariable+"="+bug.name, "COORDD_ARTIFACTS="+t.TempDir())
				if failures := result.lines(failurePrefix); len(failures) > 0 {
					t.Logf("history %d found it: %.200s", seed, failures[0])
					return
				}
				if result.err != nil {
					t.Fatalf("no checker has failed, but the history did:\n%s", result)
				}
			}
			t.Errorf("%d histories have passed", plantedHistories)
		})
	}
}
