package replica

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/internal/transport"
	"coordd/raftfsm/peer"
)

// New returns a replica that is not open yet. Only Deliver, Applied and Restored of hooks are used.
func (e *Env) New(id uint32, m fsm.Machine, hooks fsm.Hooks) *Replica {
	r := &Replica{
		ID: id, Env: e, Changed: wait.NewSignal(),
		closed: make(chan struct{}), direct: e.Dialer.NewClient(),
	}
	r.Context, r.cancel = context.WithCancel(context.Background())
	hooks.Failure, hooks.Trace = e.Failure, e.Hooks.Trace
	hooks.Load = func(index uint64, l *raft.Log) error { return r.Log.GetLog(index, l) }
	hooks.Background = func(work func()) {
		r.Go(func() { _ = r.guard(func() error { work(); return nil }) }) // fails only if the node has stopped
	}
	r.FSM = fsm.New(id, m, e.Clock, hooks)
	return r
}

// Open verifies and repairs the replica's files and starts raft, which may apply entries at once.
// check can refuse the files before anything is changed or sent. Until the node's first start has
// finished, the files are created, with the initial voters that file lists.
func (r *Replica) Open(file storage.NodeFile, check func(storage.State) error) (err error) {
	e := r.Env
	stable := e.Stable.Group(r.ID, e.Fatal)
	if r.Log, r.Snapshots, err = e.openStorage(r.ID, file.Founded); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, r.Log.Close())
		}
	}()
	r.Log.OnWrite = func(began time.Time) { r.Stats.Record(OpFsync, began) }
	if sync := e.Hooks.Sync; sync != nil {
		r.Log.BeforeWrite, stable.BeforeWrite = sync, func() { sync(); sync() } // bbolt syncs twice
	}
	if e.WrapLog != nil {
		r.Log.Backend = e.WrapLog(r.ID, r.Log.Backend)
	}
	found, err := storage.Verify(r.Log, r.Snapshots, stable, entry.Validate)
	if err != nil {
		return err
	}
	if err := check(found); err != nil {
		return err
	}
	if err := found.Repair(r.Log, r.Snapshots, stable); err != nil {
		return err
	}
	if found.Term < found.LastTerm {
		e.Log.Warn("raised the stored term to that of the log", "group", r.ID, "from", found.Term, "to", found.LastTerm)
	}
	for _, b := range found.Broken {
		e.Log.Warn("moved a damaged snapshot aside; the log covers its contents", "snapshot", b.Path, "error", b.Reason())
	}
	r.stored = found.Version
	if r.replayEnd = found.Last; found.Last > found.Snapshot && !e.Dir.InMemory() {
		mark := storage.ReadReplayMark(e.Dir.GroupPath(r.ID))
		if at := mark.Fatal(); at.Index > 0 {
			e.Log.Error("the node has been killed repeatedly while it applied one entry; give it more memory, or see coordd help recover",
				"group", r.ID, "entry", at.Index, "command", at.Command)
		}
		r.TraceReplay(mark, found.Last)
	}
	if file.Founded {
		file.Voters = nil
	}
	r.Transport = r.newTransport()
	if err := r.openRaft(stable, found, file.Voters); err != nil {
		return errors.Join(err, r.Transport.Close())
	}
	return nil
}

func (r *Replica) newTransport() *transport.Transport {
	e := r.Env
	return transport.New(transport.Config{
		Addr: e.Addr, Log: r.Log, HeartbeatTimeout: e.HeartbeatTimeout, Shared: e.shared, ID: raft.ServerID(e.NodeID), Group: r.ID,
		Crashed: e.Crashed, Applied: r.Applied, OnReply: e.Heard, Abstains: r.abstains.Load, Closed: r.closed, Logger: e.Raft,
		Retain:        r.Snapshots.Retain,
		SnapshotBytes: func(id raft.ServerID, addr raft.ServerAddress) int64 { return e.SnapshotBytes(r.ID, member(id, addr)) },
		Dial: func(id, addr string, timeout time.Duration) (net.Conn, error) {
			return e.Dialer.Dial(peer.Raft, r.ID, cluster.Member{ID: id, PeerAddr: addr}, timeout)
		},
		CallDirect: func(id raft.ServerID, addr raft.ServerAddress, parts [][]byte) ([]byte, error) {
			return r.direct.CallParts(member(id, addr), rpc.Append, parts)
		},
	})
}

func (r *Replica) openRaft(stable storage.Stable, found storage.State, voters []cluster.Member) error {
	conf := r.Env.raftConfig()
	r.floor = r.Env.Dir.File().Replicas[r.ID].Floor
	if max(found.Last, found.Snapshot) < r.floor {
		r.abstains.Store(true)
		conf.HeartbeatTimeout, conf.ElectionTimeout = noElection, noElection
	}
	if len(voters) > 0 {
		if err := found.UndoPartialBootstrap(stable); err != nil {
			return err
		}
		err := raft.BootstrapCluster(conf, r.Log, stable, r.Snapshots, r.Transport, cluster.Configuration(voters...))
		if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
			return err
		}
	}
	votes, err := stable.ForRaft()
	if err != nil {
		return err
	}
	dir := r.Env.Dir.GroupPath(r.ID)
	return storage.CatchPanic(dir, func() (err error) {
		stable, machine := failStopStable{votes, r.Env.Failure}, &failStopFSM{replica: r}
		trans := &yieldingTransport{Transport: r.Transport, drained: r.Env.Drained}
		r.Raft, err = raft.NewRaft(conf, machine, failStopLog{r.Log, r, stable}, stable, failStopSnapshots{r.Snapshots, stable}, trans)
		if err != nil && machine.restoreErr != nil {
			return fmt.Errorf("the newest snapshot in %s has a valid checksum but cannot be restored: %w; "+
				"a newer coordd may have written it", dir, machine.restoreErr)
		}
		trans.raft.Store(r.Raft)
		return err
	})
}

// Start makes an open replica answer its peers.
func (r *Replica) Start() {
	// Unlike an observer's channel, its filter misses nothing.
	r.Raft.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if o.Data == raft.Candidate {
			r.Env.elections.log(r, o.Raft)
		}
		if r.Stats.observe(o) {
			r.Changed.Notify()
			r.Env.Activity.Notify()
		}
		return false
	}))
	r.Go(func() { r.Transport.Serve(r.Raft) })
	r.Go(func() {
		// A sole voter need not wait for an election timeout. If this fails, that still comes.
		if !r.Abstains() && r.SoleVoter() {
			_ = r.Transport.StartElection(raft.ServerID(r.Env.NodeID), transport.SelfAddress, r.Term())
		}
	})
}

// Stop fails pending requests and tells the replica's goroutines and raft to exit. It does not wait.
func (r *Replica) Stop() {
	r.stopOnce.Do(func() {
		r.cancel()
		close(r.closed)
		r.direct.Close()
		r.stopped = r.Raft.Shutdown()
	})
}

// Close stops the replica, waits for its goroutines and closes its log.
func (r *Replica) Close() error {
	r.Stop()
	err := r.stopped.Error()
	r.running.Wait()
	r.CloseTrace()
	return errors.Join(err, r.Transport.Close(), r.Log.Close())
}
