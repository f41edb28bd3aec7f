package offline

import (
	"errors"
	"io"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"coordd/internal/atomicfile"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/registry"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/internal/transport"
)

// Seed is the state that a data group of a new cluster starts from.
type Seed struct {
	Index          uint64 // of the last entry that the machine applied
	LogTime        int64  // ms
	WallOffset     int64  // wall time minus log time (ms)
	FeatureVersion int
	// Write writes the machine's snapshot, and returns commands to apply before any others.
	Write func(w io.Writer) (first [][]byte, err error)
}

// RestoreConfig describes the data directory that Restore creates.
type RestoreConfig struct {
	Dir     string // must be empty or missing
	RaftLog string // as in Config
	Groups  int    // data groups

	Meta map[string]string // the values of Node.Meta

	FromCluster, FromNode string // where the state came from

	// Seed is called for each data group in order, after the Write of the one before.
	Seed func(group uint32) (Seed, error)
	// Finish is called last, to write the caller's own files into dir durably.
	Finish func(dir string) error
}

// Restore creates the data directory of a new single-node cluster, and returns the new IDs.
// After an error the directory is as it was.
func Restore(c RestoreConfig) (clusterID, node string, err error) {
	file := newIdentity(c.Groups, c.FromCluster, c.FromNode)
	self := cluster.Member{ID: file.ID, PeerAddr: string(transport.SelfAddress)} // corrected at the first start
	return file.Cluster, file.ID, storage.Populate(c.Dir, func(dir *storage.Dir) error {
		meta := Seed{Write: func(w io.Writer) ([][]byte, error) {
			_, err := registry.MetaValues(c.Meta).WriteTo(w)
			return nil, err
		}}
		for id := uint32(1); id <= uint32(c.Groups); id++ {
			seed, err := c.Seed(id)
			if err != nil {
				return err
			}
			meta.FeatureVersion = max(meta.FeatureVersion, seed.FeatureVersion)
			if err := seed.create(dir.GroupPath(id), c.RaftLog, self); err != nil {
				return err
			}
		}
		if err := meta.create(dir.GroupPath(cluster.MetaGroup), c.RaftLog, self); err != nil {
			return err
		}
		return completeDir(dir, file, seedTerm, c.Finish)
	})
}

const seedTerm = 1

// newIdentity returns the node.json of a new cluster that starts from another's state.
func newIdentity(groups int, fromCluster, fromNode string) storage.NodeFile {
	return storage.NodeFile{
		Format: storage.DirFormat, ID: storage.NewID(), Cluster: storage.NewID(), Groups: groups, Founded: true,
		Recovered: &storage.RecoveryInfo{Cluster: fromCluster, Node: fromNode, At: time.Now().UTC().Format(time.RFC3339)},
	}
}

// streamedState is a Machine, and its own Frozen, that can only be written out.
type streamedState struct {
	fsm.Machine
	fsm.Frozen
	write func(io.Writer) error
}

// Freeze implements Machine.
func (s streamedState) Freeze() fsm.Frozen { return s }

// WriteTo implements Frozen. Snapshots do not use the count.
func (s streamedState) WriteTo(w io.Writer) (int64, error) { return 0, s.write(w) }

// Release implements Frozen.
func (streamedState) Release() {}

func (s Seed) create(dir, logKind string, self cluster.Member) (err error) {
	var first [][]byte
	f := fsm.NewOffline(cluster.MetaGroup, streamedState{write: func(w io.Writer) (err error) {
		first, err = s.Write(w)
		return err
	}})
	index := max(s.Index, 1)
	f.Seed(index, s.FeatureVersion, s.LogTime, s.WallOffset)
	logs, err := createGroup(dir, logKind, self, &replayed{fsm: f, index: index, term: seedTerm})
	if err != nil {
		return err
	}
	if len(first) > 0 { // as start 0 of this node, which its first real start supersedes
		e := entry.Entry{Kind: entry.Batch, Now: s.LogTime, Sections: []entry.Section{{Origin: self.ID, Cmds: first}}}
		err = logs.StoreLog(&raft.Log{Index: index + 1, Term: seedTerm, Type: raft.LogCommand, Data: e.Encode()})
	}
	return errors.Join(err, logs.Close())
}

// createGroup writes a snapshot of state in which self is the only member, and returns the
// group's empty log.
func createGroup(dir, logKind string, self cluster.Member, state *replayed) (_ *storage.Log, err error) {
	logs, snaps, err := storage.Open(dir, storage.Config{Kind: logKind, Logger: hclog.NewNullLogger(), Fatal: func(error) {}})
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, logs.Close())
		}
	}()
	_, trans := raft.NewInmemTransport("")
	sink, err := snaps.Create(raft.SnapshotVersionMax, max(state.index, 1), max(state.term, 1), cluster.Configuration(self), 1, trans)
	if err != nil {
		return nil, err
	}
	snapshot, err := state.fsm.Snapshot()
	if err == nil {
		err = snapshot.Persist(sink)
		snapshot.Release()
	}
	if err != nil {
		return nil, errors.Join(err, sink.Cancel())
	}
	return logs, errors.Join(sink.Close(), atomicfile.Sync(filepath.Join(dir, "snapshots")), atomicfile.Sync(dir))
}

// completeDir adds the terms, the caller's files and finally node.json to a directory of groups.
func completeDir(dir *storage.Dir, node storage.NodeFile, term uint64, finish func(dir string) error) error {
	stable, err := storage.OpenStable(dir.Path, false)
	if err != nil {
		return err
	}
	for id := range uint32(node.Groups + 1) {
		if err := stable.Group(id, func(error) {}).SetTerm(term); err != nil {
			return errors.Join(err, stable.Close())
		}
	}
	if err := errors.Join(stable.Close(), finish(dir.Path), atomicfile.Sync(filepath.Dir(storage.StablePath(dir.Path))), atomicfile.Sync(dir.Path)); err != nil {
		return err
	}
	return dir.Update(func(n *storage.NodeFile) { *n = node })
}
