package offline

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/internal/transport"
)

// Recovery turns a data directory into that of a new cluster, after the old one has lost its
// majority for good. Nothing in the directory changes until Commit.
type Recovery struct {
	*inspection
	newMachine NewMachine
	skips      []Skip
	others     []*inspection    // directories of other nodes
	states     []*replayed      // by group; nil if no directory has it
	missing    map[uint32]error // why
	term       uint64
	node       storage.NodeFile // of the new directory
	self       cluster.Member

	interrupted    bool // an earlier recovery has made all of this
	rename         func(from, to string) error
	lockForWriting func() error // tries once, since the state may be outdated after a failure
}

// backupPrefix starts the name of the subdirectory that keeps the old files.
const backupPrefix = "before-recovery-"

// OpenRecovery implements raftfsm.OpenRecovery.
func OpenRecovery(dir string, others []string, skips []Skip, newMachine NewMachine) (*Recovery, error) {
	if err := storage.Accessible(dir); err != nil { // Commit would fail
		return nil, err
	}
	x, err := inspect(dir)
	if err != nil {
		return nil, err
	}
	r := &Recovery{inspection: x, newMachine: newMachine, skips: skips, missing: map[uint32]error{}, rename: os.Rename}
	r.lockForWriting = sync.OnceValue(x.dataDir.LockForWriting)
	if err := r.gather(others); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// SetRename replaces os.Rename, so that a test can interrupt Commit.
func SetRename(r *Recovery, rename func(from, to string) error) { r.rename = rename }

// Findings describe the state that was read. Those that are Bad say what is lost.
func (r *Recovery) Findings() []Finding { return r.findings }

// Close unlocks the directories.
func (r *Recovery) Close() {
	for _, x := range r.sources() {
		x.close()
	}
}

func (r *Recovery) gather(others []string) error {
	if storage.Exists(r.path(storage.RecoveringDir, storage.NodeFileName)) && !storage.Exists(r.path(storage.NodeFileName)) {
		return r.finishEarlier()
	}
	r.checkNode()
	if _, err := storage.ReadNodeFile(r.dataDir.Path); err != nil {
		if errors.As(err, new(*storage.VersionError)) {
			return err
		}
	}
	if err := r.openOthers(others); err != nil {
		return err
	}
	if err := r.gatherGroups(); err != nil {
		return err
	}
	r.term = max(r.term, r.lastTerm(), 1)
	r.nameNode()
	return r.reportSkips()
}

func (r *Recovery) newSkipper(group uint32) *skipper {
	return &skipper{group: group, selects: func(index uint64, command int) bool {
		return slices.ContainsFunc(r.skips, func(s Skip) bool { return s.covers(group, index, command) })
	}}
}

// reportSkips lists what the chosen replicas have left out. It fails if a Skip matches nothing.
func (r *Recovery) reportSkips() error {
	var skipped []skippedRun
	for _, state := range r.states {
		if state != nil && state.skipper != nil {
			skipped = append(skipped, state.skipper.skipped...)
		}
	}
	for _, run := range skipped {
		r.bad(r.dataDir.GroupPath(run.Group), fmt.Errorf("skipped command %v", run))
	}
	for _, s := range r.skips {
		if int(s.Group) < len(r.states) && r.states[s.Group] == nil {
			continue // complete says why
		}
		if !slices.ContainsFunc(skipped, func(run skippedRun) bool {
			return run.covers(s.Group, s.Index, max(run.First, s.First)) && run.First <= s.Last
		}) {
			return fmt.Errorf("cannot skip %v: the newest replica has no such command after its snapshot", s)
		}
	}
	return nil
}

func (r *Recovery) path(parts ...string) string {
	return filepath.Join(append([]string{r.dataDir.Path}, parts...)...)
}

// newestState reads the newest intact snapshot of a group, and the entries up to the first damaged one.
func (x *inspection) newestState(id uint32, newMachine NewMachine, skip *skipper) (*replayed, error) {
	dir := x.dataDir.GroupPath(id)
	g, err := x.open(id)
	if err != nil {
		x.bad(dir, err)
		g = &openedGroup{id: id, dir: dir, snaps: storage.InspectSnapshots(dir)}
	} else {
		defer g.logs.Close()
	}
	found, err := g.snaps.Scan()
	if err != nil {
		return nil, err
	}
	var snapshot uint64
	for _, f := range found {
		if err := g.snaps.Check(&f); err != nil {
			x.bad(f.Path, err)
			continue
		}
		snapshot = f.Index
		break
	}
	state, err := x.replay(g, snapshot, newMachine, skip)
	if err == nil && state.index == 0 {
		err = storage.Damaged(dir, "there is neither a snapshot nor a log that can be read")
	}
	if err != nil {
		x.bad(dir, err)
		return nil, err
	}
	if state.lost != nil {
		x.bad(dir, state.lost)
	}
	if g.logs != nil && g.logs.Watermark() > state.index {
		x.bad(dir, fmt.Errorf("entries %d to %d had been written and are lost", state.index+1, g.logs.Watermark()))
	}
	x.good(dir, "state hash %016x at entry %d of term %d", state.hash(), state.index, state.term)
	return state, nil
}

// lastTerm is the highest term in the stable store, as far as it can be read.
func (r *Recovery) lastTerm() (term uint64) {
	stable, err := storage.InspectStable(r.dataDir.Path)
	if err != nil {
		r.bad(storage.StablePath(r.dataDir.Path), err)
		return 0
	}
	defer stable.Close()
	for id := range uint32(r.groups + 1) {
		if t, err := stable.Group(id, func(error) {}).Verify(0); err == nil {
			term = max(term, t)
		}
	}
	return term
}

// nameNode chooses the new node and cluster IDs.
func (r *Recovery) nameNode() {
	old := r.dataDir.Node
	r.node = newIdentity(r.Groups(), old.Cluster, old.ID)
	r.self = cluster.Member{ID: r.node.ID, PeerAddr: string(transport.SelfAddress)} // corrected at the first start
	if m, _ := r.registry().Member(old.ID); m.PeerAddr != "" {
		r.self.PeerAddr, r.self.ClientAddr = m.PeerAddr, m.ClientAddr
	}
	r.SetMeta(r.Meta()) // forgets the old nodes and the placement
}

// Commit makes the state that of a cluster of one node, with new IDs, and returns where the old
// files are kept. If it fails before the new files are complete, nothing has changed.
//
// beside durably writes the caller's own files for the new state into dir. It is not called if an
// interrupted recovery has written them already.
func (r *Recovery) Commit(beside func(dir string) error) (backup string, err error) {
	if err := r.lockForWriting(); err != nil {
		return "", err
	}
	if r.interrupted {
		return r.install()
	}
	if err := r.complete(); err != nil {
		return "", err
	}
	if err := r.build(beside); err != nil {
		return "", errors.Join(storage.ExplainDiskFull(r.dataDir.Path, err), os.RemoveAll(r.path(storage.RecoveringDir)))
	}
	return r.install()
}

// build writes the new directory inside the old one. node.json comes last.
func (r *Recovery) build(beside func(dir string) error) error {
	target := storage.Dir{Path: r.path(storage.RecoveringDir)}
	if err := os.RemoveAll(target.Path); err != nil { // of a recovery that was never installed
		return err
	}
	if err := os.MkdirAll(target.Path, 0o700); err != nil {
		return err
	}
	kind := r.logKind()
	for id, state := range r.states {
		if state.index == 0 { // a registry that was lost
			state.fsm.Seed(1, 0, 0, 0)
		}
		logs, err := createGroup(target.GroupPath(uint32(id)), kind, r.self, state)
		if err != nil {
			return err
		}
		if err := logs.Close(); err != nil {
			return err
		}
	}
	return completeDir(&target, r.node, r.term, beside)
}

// logKind returns the format of the directory's logs, any of which may be missing.
func (r *Recovery) logKind() string {
	for id := range uint32(len(r.states)) {
		if kind := storage.LogKind(filepath.Join(r.dataDir.GroupPath(id), "log")); kind != "wal" {
			return kind
		}
	}
	return "wal"
}

// install replaces the old files. The backup has the same name on every attempt, and the
// new node ID tells it from another recovery's in the same second.
func (r *Recovery) install() (backup string, err error) {
	backup = r.path(fmt.Sprintf("%s%s-%.8s", backupPrefix, strings.ReplaceAll(r.node.Recovered.At, ":", ""), r.node.ID))
	if err := r.dataDir.InstallRecovered(backup, r.rename); err != nil {
		return "", err
	}
	return backup, nil
}

// finishEarlier reads what an interrupted recovery has written.
func (r *Recovery) finishEarlier() error {
	node, err := storage.ReadNodeFile(r.path(storage.RecoveringDir))
	if err != nil {
		return err
	}
	r.node, r.interrupted = node, true
	r.good(r.path(storage.RecoveringDir), "an earlier recovery was interrupted; it made node %s of cluster %s and is finished now", node.ID, node.Cluster)
	return nil
}
