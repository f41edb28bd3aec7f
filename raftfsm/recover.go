package raftfsm

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/internal/transport"
)

// Recovery is a data folder that may be made the beginning of a new cluster,
// because the majority of its own is lost for good. Until Commit nothing in the
// folder changes.
type Recovery struct {
	examination
	newMachine NewMachine
	states     []*replayed // by group
	term       uint64
	node       storage.NodeFile // of the new folder
	self       Member

	interrupted bool                        // an earlier recovery has made all of this
	rename      func(from, to string) error // os.Rename but in tests
}

// backupPrefix starts the name of the subdirectory that keeps the old files.
const backupPrefix = "before-recovery-"

// OpenRecovery reads the newest state that a data folder gives. Findings tell what
// it is; those that are Bad tell what is lost in it. An error means that
// nothing can be made of the folder. Close ends it.
func OpenRecovery(dir string, newMachine NewMachine) (*Recovery, error) {
	x, err := examine(dir)
	if err != nil {
		return nil, err
	}
	r := &Recovery{examination: *x, newMachine: newMachine, rename: os.Rename}
	if err := r.gather(); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// Findings are what OpenRecovery has seen.
func (r *Recovery) Findings() []Finding { return r.findings }

// Close lets go of the folder.
func (r *Recovery) Close() { r.examination.close() }

func (r *Recovery) gather() error {
	if storage.Exists(r.path(storage.RecoveringDir, storage.NodeFileName)) && !storage.Exists(r.path(storage.NodeFileName)) {
		return r.finishEarlier()
	}
	if err := os.RemoveAll(r.path(storage.RecoveringDir)); err != nil { // one that was never complete
		return err
	}
	r.checkNode()
	if _, err := storage.ReadNodeFile(r.folder.Path); err != nil {
		var newer *VersionError
		if errors.As(err, &newer) {
			return err
		}
	}
	if r.groups == 0 {
		return fmt.Errorf("%s has no key groups: there is nothing to recover", r.folder.Path)
	}
	for id := range uint32(r.groups + 1) {
		state, err := r.newestState(id)
		if err != nil && id != MetaGroup { // without the registry the node only forgets the others, as it should
			return err
		}
		r.states = append(r.states, state)
		r.term = max(r.term, state.term)
	}
	r.term = max(r.term, r.lastTerm(), 1)
	r.nameNode()
	return nil
}

func (r *Recovery) path(parts ...string) string {
	return filepath.Join(append([]string{r.folder.Path}, parts...)...)
}

// newestState reads what can be read of a group: the newest snapshot that is
// whole, and entries up to the first that is not.
func (r *Recovery) newestState(id uint32) (*replayed, error) {
	dir := r.folder.GroupPath(id)
	empty := &replayed{fsm: offlineFSM(id, newRegistry())}
	g, err := r.open(id)
	if err != nil {
		r.bad(dir, err)
		snaps, err := storage.InspectSnapshots(dir)
		if err != nil {
			return empty, err
		}
		g = &openedGroup{id: id, dir: dir, snaps: snaps}
	} else {
		defer g.logs.Close()
	}
	found, err := g.snaps.Scan()
	if err != nil {
		return empty, err
	}
	var snapshot uint64
	for _, f := range found {
		if err := g.snaps.Check(&f); err != nil {
			r.bad(f.Path, err)
			continue
		}
		snapshot = f.Index
		break
	}
	state, err := r.replay(g, snapshot, r.newMachine)
	if err == nil && state.index == 0 {
		err = storage.Damaged(dir, "there is neither a snapshot nor a log that can be read")
	}
	if err != nil {
		r.bad(dir, err)
		return empty, err
	}
	if state.lost != nil {
		r.bad(dir, state.lost)
	}
	if g.logs != nil && g.logs.Watermark() > state.index {
		r.bad(dir, fmt.Errorf("entries %d to %d had been written and are lost", state.index+1, g.logs.Watermark()))
	}
	r.good(dir, "state hash %016x at entry %d of term %d", state.hash(), state.index, state.term)
	return state, nil
}

// lastTerm is the highest term in the stable store, as far as it can be read.
func (r *Recovery) lastTerm() (term uint64) {
	stable, err := storage.OpenStable(r.folder.Path, true)
	if err != nil {
		r.bad(storage.StablePath(r.folder.Path), err)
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

// nameNode makes the node and the cluster that the new folder will be.
func (r *Recovery) nameNode() {
	old := r.folder.Node
	r.node = newIdentity(r.groups, old.Cluster, old.ID)
	r.self = Member{ID: r.node.ID, PeerAddr: string(transport.SelfAddress)} // mended at the first start
	if m, known := r.states[MetaGroup].member(old.ID); known {
		r.self.PeerAddr, r.self.ClientAddr = m.PeerAddr, m.ClientAddr
	}
	names := r.states[MetaGroup].fsm.machine.(*registry)
	for name := range names.values {
		if strings.HasPrefix(name, nodePrefix) || strings.HasPrefix(name, gonePrefix) {
			delete(names.values, name)
		}
	}
}

// Commit makes the state the beginning of a cluster of this node alone, with a
// new id for both, and returns where the old files are kept. Nodes of the old
// cluster are strangers to it. When it fails before the new files are complete,
// say because the disk is full, nothing has changed.
//
// beside writes into dir, durably, what the caller keeps beside the log and what
// must fit the state that the machines have now. It takes the place of the old, as
// all does, and is not asked for when an earlier recovery has it already.
func (r *Recovery) Commit(beside func(dir string) error) (backup string, err error) {
	if r.interrupted {
		return r.install()
	}
	if err := r.build(beside); err != nil {
		return "", errors.Join(storage.ExplainDiskFull(r.folder.Path, err), os.RemoveAll(r.path(storage.RecoveringDir)))
	}
	return r.install()
}

// build writes the new folder within the old one; node.json comes last.
func (r *Recovery) build(beside func(dir string) error) error {
	target := storage.Dir{Path: r.path(storage.RecoveringDir)}
	if err := os.MkdirAll(target.Path, 0o700); err != nil {
		return err
	}
	for id, state := range r.states {
		if state.index == 0 { // a registry that was lost
			state.fsm.applied.set(1)
		}
		kind := storage.LogKind(filepath.Join(r.folder.GroupPath(uint32(id)), "log"))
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

// install replaces the old files. The backup has the same name on every attempt, and the
// new node ID tells it from another recovery's in the same second.
func (r *Recovery) install() (backup string, err error) {
	backup = r.path(fmt.Sprintf("%s%s-%.8s", backupPrefix, strings.ReplaceAll(r.node.Recovered.At, ":", ""), r.node.ID))
	if err := r.folder.InstallRecovered(backup, r.rename); err != nil {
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
