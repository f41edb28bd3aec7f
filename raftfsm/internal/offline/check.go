// Package offline works on data directories on which no node runs. It checks them, recovers a
// new cluster from them after a lost quorum, and creates them from a backup.
package offline

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/registry"
	"coordd/raftfsm/internal/storage"
)

// Finding is one result of Check.
type Finding struct {
	Path string // relative to the data directory
	Text string // what it holds, or what is wrong with it
	Bad  bool

	Harmless bool // it is bad, and a node can do without it
}

// NewMachine returns the empty state of a data group.
type NewMachine = func(group uint32, groups int) fsm.Machine

// Check implements raftfsm.Check.
func Check(dir string, newMachine NewMachine) ([]Finding, error) {
	x, err := inspect(dir)
	if err != nil {
		return nil, err
	}
	defer x.close()
	x.checkNode()
	node := x.dataDir.Node
	for id := range uint32(max(x.groups, node.AllGroups()) + 1) {
		if node.PlacedGroups > 0 && !node.Hosts(id) {
			x.good(x.dataDir.GroupPath(id), "not hosted on this node")
			continue
		}
		x.checkGroup(id, newMachine)
	}
	return x.findings, nil
}

// inspection collects findings about a data directory, which it has locked for reading.
type inspection struct {
	dataDir  *storage.Dir
	groups   int // data groups
	findings []Finding
	journal  *storage.Journal // nil until a group is opened
}

// inspect locks a data directory that must exist.
func inspect(dir string) (*inspection, error) {
	if err := storage.Readable(dir); err != nil {
		return nil, err
	}
	if held, _ := filepath.Glob(filepath.Join(dir, "group-*")); len(held) == 0 &&
		!storage.Exists(filepath.Join(dir, storage.NodeFileName)) && !storage.Exists(filepath.Join(dir, storage.RecoveringDir)) {
		return nil, fmt.Errorf("%s is not a coordd data directory", dir)
	}
	f, err := storage.InspectDir(dir)
	if err != nil {
		return nil, err
	}
	return &inspection{dataDir: f}, nil
}

func (x *inspection) close() {
	if x.journal != nil {
		_ = x.journal.Close() // it was only read
	}
	_ = x.dataDir.Close()
}

func (x *inspection) good(path, text string, args ...any) {
	x.findings = append(x.findings, Finding{Path: x.short(path), Text: fmt.Sprintf(text, args...)})
}

// bad records an error. A DamageError has its own path.
func (x *inspection) bad(path string, err error) {
	var broken *storage.DamageError
	text := err.Error()
	if errors.As(err, &broken) {
		path, text = broken.File, broken.What
	}
	x.findings = append(x.findings, Finding{Path: x.short(path), Text: text, Bad: true})
}

func (x *inspection) short(path string) string {
	if rel, err := filepath.Rel(x.dataDir.Path, path); err == nil && !strings.HasPrefix(rel, "..") {
		return rel
	}
	return path
}

// checkNode checks node.json. Without it, the groups are counted by their directories.
func (x *inspection) checkNode() {
	path := filepath.Join(x.dataDir.Path, storage.NodeFileName)
	node, err := storage.ReadNodeFile(x.dataDir.Path)
	x.dataDir.Node, x.groups = node, node.Groups
	if err != nil {
		x.bad(path, err)
		held, _ := filepath.Glob(filepath.Join(x.dataDir.Path, "group-*"))
		x.dataDir.Node, x.groups = storage.NodeFile{}, max(len(held)-1, 0)
		return
	}
	x.good(path, "node %s, cluster %s, %d key groups, started %d times", node.ID, cmp.Or(node.Cluster, "none yet"), node.AllGroups(), node.Starts)
	if node.Outdated != "" {
		x.bad(path, errors.New(node.Outdated))
	}
	if r := node.Recovered; r != nil {
		x.good(path, "recovered at %s from cluster %s", r.At, r.Cluster)
	}
}

// openedGroup is a group's storage, opened for reading.
type openedGroup struct {
	id    uint32
	dir   string
	kind  string
	logs  *storage.Log
	snaps *storage.SnapshotStore
}

func (x *inspection) open(id uint32) (*openedGroup, error) {
	dir := x.dataDir.GroupPath(id)
	c := inspecting(dir)
	c.Journal, c.Group = x.openJournal(), id
	logs, snaps, err := storage.Open(dir, c)
	if err != nil {
		return nil, err
	}
	return &openedGroup{id, dir, c.Kind, logs, snaps}, nil
}

// openJournal returns the readable part of the directory's journal, and reports on it once.
func (x *inspection) openJournal() *storage.Journal {
	if x.journal != nil {
		return x.journal
	}
	node, dir := x.dataDir.Node, filepath.Join(x.dataDir.Path, storage.JournalDir)
	c := inspecting(dir)
	c.MustExist = node.Format == storage.JournalDirFormat || node.ID == "" && storage.Exists(dir)
	var err error
	if x.journal, err = storage.OpenJournal(x.dataDir.Path, c); err != nil {
		x.bad(dir, err)
	} else if c.MustExist {
		x.good(dir, "%s, shared by all groups; its entries are counted in their logs", c.Kind)
	}
	return x.journal
}

// inspecting configures read-only access to the log in dir.
func inspecting(dir string) storage.Config {
	return storage.Config{
		Kind: storage.LogKind(filepath.Join(dir, "log")), MustExist: true, ReadOnly: true,
		Logger: hclog.NewNullLogger(), Fatal: func(error) {},
	}
}

// notCreated reports whether the node's first start ended before it made a group's log.
func (x *inspection) notCreated(id uint32) bool {
	node := x.dataDir.Node
	return node.ID != "" && !node.Founded && storage.LogNeverCreated(x.dataDir.GroupPath(id))
}

func (x *inspection) checkGroup(id uint32, newMachine NewMachine) {
	if x.notCreated(id) {
		x.good(x.dataDir.GroupPath(id), "not created yet: the first start did not finish, and the next one continues it")
		return
	}
	g, err := x.open(id)
	if err != nil {
		x.bad(x.dataDir.GroupPath(id), err)
		return
	}
	defer g.logs.Close()
	x.checkSnapshots(g)
	stable, err := storage.InspectStable(x.dataDir.Path)
	if err != nil {
		x.bad(storage.StablePath(x.dataDir.Path), err)
		return
	}
	defer stable.Close()
	found, err := storage.Verify(g.logs, g.snaps, stable.Group(id, func(error) {}), entry.Validate)
	if err != nil {
		x.bad(g.dir, err)
		return
	}
	for _, b := range found.Broken {
		x.harmless(b.Path, "the log covers its contents, and the next start moves it aside")
	}
	if found.Last == 0 {
		x.good(g.logs.Dir(), "%s, no entries after the snapshot", g.kind)
	} else {
		x.good(g.logs.Dir(), "%s, entries %d to %d, known to have reached %d", g.kind, found.First, found.Last, g.logs.Watermark())
	}
	x.good(storage.StablePath(x.dataDir.Path), "group %d is in term %d", id, found.Term)
	x.checkReplay(g, found.Snapshot, newMachine)
}

func (x *inspection) checkReplay(g *openedGroup, snapshot uint64, newMachine NewMachine) {
	if at := storage.ReadReplayMark(g.dir).Fatal(); at.Index > snapshot {
		x.bad(g.dir, fmt.Errorf("the node was killed repeatedly while it applied %s", fsm.DescribePosition(at)))
		x.listFrom(at.Index, g, snapshot, newMachine)
		return
	}
	newest, err := x.replay(g, snapshot, newMachine, nil)
	if err = cmp.Or(err, newest.lost); err != nil {
		if x.bad(g.dir, err); newest.panicked > 0 {
			x.listFrom(newest.panicked, g, snapshot, newMachine)
		}
		return
	}
	x.good(g.dir, "state hash %016x at entry %d of term %d, members %s",
		newest.hash(), newest.index, newest.term, strings.Join(newest.members(), ", "))
}

// listFrom lists the commands of a fatal entry without applying them, and the first ones after it,
// among which a client may have repeated its request.
func (x *inspection) listFrom(fatal uint64, g *openedGroup, snapshot uint64, newMachine NewMachine) {
	const maxLines = 100
	s := &skipper{group: g.id, selects: func(index uint64, _ int) bool { return index >= fatal }}
	_, _ = x.replay(g, snapshot, newMachine, s) // an error only shortens the list
	for i, run := range s.skipped {
		if i >= maxLines && run.Index > fatal {
			x.good(g.dir, "more commands follow")
			return
		}
		x.good(g.dir, "command %v", run)
	}
}

// harmless adds to the bad findings about a path why a node can do without it.
func (x *inspection) harmless(path, why string) {
	for i := range x.findings {
		if f := &x.findings[i]; f.Bad && f.Path == x.short(path) {
			f.Text, f.Harmless = f.Text+"; "+why, true
		}
	}
}

func (x *inspection) checkSnapshots(g *openedGroup) {
	found, err := g.snaps.Scan()
	if err != nil {
		x.bad(filepath.Join(g.dir, "snapshots"), err)
		return
	}
	whole := false
	for _, f := range found { // the newest first
		err := g.snaps.Check(&f)
		switch {
		case err == nil:
			whole = true
			x.good(f.Path, "up to entry %d of term %d, %d bytes", f.Index, f.Term, f.Size)
		case f.Unfinished():
			x.good(f.Path, "incomplete after a crash and never used; the next start removes it")
		case whole && f.MissingFiles():
			x.good(f.Path, "old snapshot, partly deleted before a crash; the next start removes the rest")
		default:
			x.bad(f.Path, err)
			if whole {
				x.harmless(f.Path, "a newer snapshot is intact")
			}
		}
	}
}

// replayed is the newest state that a group's files give.
type replayed struct {
	fsm           *fsm.FSM
	skipper       *skipper // nil if nothing is left out
	index, term   uint64
	configuration raft.Configuration
	lost          error  // why entries after index are missing; nil if none are
	standby       bool   // see Recovery.Partial
	panicked      uint64 // the entry on which the machine panicked, or 0
}

// replay builds a group's state from the snapshot at an index (0: none) and the
// entries after it, whether they were committed or not, up to the first that
// cannot be read. skip may be nil.
func (x *inspection) replay(g *openedGroup, snapshot uint64, newMachine NewMachine, skip *skipper) (r *replayed, err error) {
	r = &replayed{}
	err = storage.CatchPanic(g.dir, func() error {
		var machine fsm.Machine = registry.New()
		if g.id != cluster.MetaGroup {
			machine = newMachine(g.id, x.groups)
		}
		r.fsm = fsm.NewOffline(g.id, machine)
		if r.skipper = skip; skip != nil {
			r.fsm.Filter = skip.filter
		}
		if snapshot > 0 {
			if err := r.restore(g.snaps, snapshot); err != nil {
				return err
			}
		}
		if g.logs == nil {
			return nil
		}
		last, err := g.logs.LastIndex()
		if err != nil {
			return err
		}
		var end raft.Log
		if g.logs.ReadFromDisk(snapshot, &end) == nil && end.Term != r.term {
			return nil // the snapshot has overruled the log, which the next start removes
		}
		for i := snapshot + 1; i <= last && r.lost == nil; i++ {
			var l raft.Log
			if r.lost = g.logs.ReadFromDisk(i, &l); r.lost == nil {
				r.lost = r.apply(g.logs.Dir(), &l)
			}
		}
		if r.panicked > 0 { // the state is unusable
			return r.lost
		}
		return nil
	})
	return r, err
}

func (r *replayed) restore(snaps *storage.SnapshotStore, index uint64) error {
	found, err := snaps.Scan()
	if err != nil {
		return err
	}
	for _, f := range found {
		if f.Index != index || snaps.Check(&f) != nil {
			continue
		}
		state, err := f.Open()
		if err != nil {
			return err
		}
		if err := r.fsm.Restore(state); err != nil {
			return storage.Damaged(f.Path, "%v", err)
		}
		r.index, r.term, r.configuration = f.Index, f.Term, f.Configuration
		return nil
	}
	return fmt.Errorf("no valid snapshot at index %d", index)
}

func (r *replayed) apply(dir string, l *raft.Log) (err error) {
	if err := entry.Validate(dir, l); err != nil {
		return err
	}
	defer func() {
		if v := recover(); v != nil {
			r.panicked, err = l.Index, fmt.Errorf("the state machine panics: %v", v)
		}
	}()
	if err := r.fsm.Apply([]*raft.Log{l}); err != nil {
		return err
	}
	if l.Type == raft.LogConfiguration {
		r.configuration = raft.DecodeConfiguration(l.Data)
	}
	r.index, r.term = l.Index, l.Term
	return nil
}

func (r *replayed) hash() uint64 {
	state := r.fsm.Machine.Freeze()
	defer state.Release()
	return state.Hash()
}

func (r *replayed) members() []string {
	var out []string
	for _, s := range r.configuration.Servers {
		text := fmt.Sprintf("%s at %s", s.ID, s.Address)
		if s.Suffrage != raft.Voter {
			text += " (non-voter)"
		}
		out = append(out, text)
	}
	return out
}
