// Package replica is one node's member of one Raft group: hashicorp/raft with its log, transport
// and state machine. It has no policy. The other components of a group are built on it.
package replica

import (
	"context"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"coordd/internal/features"
	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/internal/transport"
)

// Replica is safe for concurrent use once it is open.
type Replica struct {
	*fsm.FSM
	ID        uint32
	Env       *Env
	Raft      *raft.Raft
	Transport *transport.Transport
	Log       *storage.Log
	Snapshots *storage.SnapshotStore
	Stats     Stats
	Pause     Pause           // of new entries
	Changed   wait.Signal     // the role or the leader may have changed
	Serving   wait.Broadcast  // ServingTerm has been set
	Context   context.Context // ends with Stop

	Standby  atomic.Bool // it is catching up or has been replaced, so reads go to the leader
	Retiring atomic.Bool // it is about to be deleted, and must not be promoted

	serving   atomic.Uint64 // see ServingTerm
	loaded    atomic.Bool
	abstains  atomic.Bool
	floor     uint64     // the log index at which it stops abstaining
	replayEnd uint64     // the last index of the log when it was opened
	stored    int        // the feature version of its files then
	direct    rpc.Client // for the transport's large requests
	reloading sync.Mutex // held while raft's settings are changed

	cancel   context.CancelFunc
	closed   chan struct{} // Context.Done, in the type that raft's futures need
	running  sync.WaitGroup
	stopOnce sync.Once
	stopped  raft.Future
}

// Go runs f on a goroutine that Close waits for.
func (r *Replica) Go(f func()) { r.running.Go(f) }

// Closed reports whether Stop has been called.
func (r *Replica) Closed() bool { return r.Context.Err() != nil }

// Term returns the current term.
func (r *Replica) Term() uint64 { return r.Raft.CurrentTerm() }

// IsLeader reports whether raft considers this node the leader.
func (r *Replica) IsLeader() bool { return r.Raft.State() == raft.Leader }

// Leader returns the group's leader, or the zero Member if none is known.
func (r *Replica) Leader() cluster.Member {
	addr, id := r.Raft.LeaderWithID()
	return member(id, addr)
}

// ServingTerm returns the term that this node leads and has applied an entry of, or 0.
func (r *Replica) ServingTerm() uint64 { return r.serving.Load() }

// SetServingTerm changes ServingTerm.
func (r *Replica) SetServingTerm(term uint64) {
	r.loaded.CompareAndSwap(false, term != 0)
	r.serving.Store(term)
	r.Serving.Notify()
	r.Env.Activity.Notify()
}

// Leads reports whether this node leads the group and serves it.
func (r *Replica) Leads() bool { return r.ServingTerm() != 0 && !r.Closed() }

// Servers returns the latest configuration, committed or not.
func (r *Replica) Servers() []cluster.Server {
	return cluster.Servers(r.Raft.GetConfiguration().Configuration().Servers)
}

// Voters returns the voters of Servers.
func (r *Replica) Voters() []cluster.Member { return cluster.Voters(r.Servers()) }

// MajorityWith reports whether this node and another, or this node alone, are a majority of Voters.
func (r *Replica) MajorityWith(other string) bool {
	voters, among := 0, 0
	for _, s := range r.Raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if id := string(s.ID); id == r.Env.NodeID || id == other {
			among++
		}
	}
	return among > voters/2
}

// SoleVoter reports whether this node is the only voter.
func (r *Replica) SoleVoter() bool { return r.MajorityWith(r.Env.NodeID) }

// Abstains reports whether the replica must neither vote nor campaign. A node that hosts a group
// for the second time has forgotten entries that it once acknowledged, and replays configurations
// in which it voted. So it abstains until its log has reached the index at which it had left.
func (r *Replica) Abstains() bool { return r.abstains.Load() }

// Votes ends the abstention if it is over, and reports whether this node is a voter.
func (r *Replica) Votes() bool {
	if r.Abstains() && r.Raft.LastIndex() >= r.floor {
		r.abstains.Store(false)
	}
	return !r.Abstains() && cluster.HasVoter(r.Servers(), r.Env.NodeID)
}

// Replaying reports whether the replica is applying committed entries that were in its log when
// it was opened.
func (r *Replica) Replaying() bool { return r.Applied() < min(r.replayEnd, r.Raft.CommitIndex()) }

// Loaded reports whether the replica has caught up at some time since it was opened. Until then it
// lacks even what it had before a restart, since only a leader can tell which entries are committed.
// The data of an old release must also have been raised.
func (r *Replica) Loaded() bool {
	if !r.loaded.Load() && r.FeatureVersion() >= features.Oldest {
		replayed := r.Transport.Replayed() && r.Applied() >= min(r.replayEnd, r.Raft.LastIndex())
		r.loaded.CompareAndSwap(false, replayed)
	}
	return r.loaded.Load()
}

// ExpectedFeatureVersion is FeatureVersion, or the version in the replica's files until it is Loaded.
// It falls again if the raise in those files turns out not to be committed.
func (r *Replica) ExpectedFeatureVersion() int {
	if r.stored > r.FeatureVersion() && !r.Loaded() {
		return r.stored
	}
	return r.FeatureVersion()
}

// Reload changes raft's settings.
func (r *Replica) Reload(change func(*raft.ReloadableConfig)) error {
	r.reloading.Lock()
	defer r.reloading.Unlock()
	c := r.Raft.ReloadableConfig()
	change(&c)
	return r.Raft.ReloadConfig(c)
}

// Commit appends an entry without commands and waits until it is applied.
func (r *Replica) Commit(kind entry.Kind, now, value int64, sections ...entry.Section) error {
	r.Pause.Wait()
	e := entry.Entry{Kind: kind, Now: now, Value: value, Sections: sections}
	return r.Await(r.Raft.Apply(e.Encode(), 0))
}

// SkipTo raises Skipped to ms. Only the leader can do it.
func (r *Replica) SkipTo(ms int64) error {
	if ms <= r.Skipped() {
		return nil
	}
	return r.Commit(entry.Skip, r.Clock.Now(), ms)
}

// Await waits for a raft request, or until the replica stops.
func (r *Replica) Await(f raft.Future) error {
	err := AwaitFuture(f, r.closed)
	if r.Closed() {
		return raft.ErrRaftShutdown // a failed node skips entries that raft reports as applied
	}
	return err
}

// AwaitFuture waits for f, or until cancel is closed. At shutdown raft never resolves the
// futures still queued for the state machine, so a plain wait would leak its goroutine.
// Futures have a ShutdownCh field for this, but raft sets it only on internal ones and
// does not export their types. TestAwaitFutureIsCancelled checks this against the library.
func AwaitFuture(f raft.Future, cancel chan struct{}) error {
	if v := reflect.ValueOf(f); v.Kind() == reflect.Pointer { // the others are already resolved
		v.Elem().FieldByName("ShutdownCh").Set(reflect.ValueOf(cancel))
	}
	return f.Error()
}

// Pause holds back new entries during a leadership transfer. The zero value is not paused.
type Pause struct {
	over atomic.Pointer[chan struct{}] // nil unless paused
}

// Begin returns false if the log is already paused. Otherwise End must follow.
func (p *Pause) Begin() bool { return p.over.CompareAndSwap(nil, new(make(chan struct{}))) }

// End lets entries be appended again.
func (p *Pause) End() { close(*p.over.Swap(nil)) }

// Wait returns when entries may be appended.
func (p *Pause) Wait() {
	if over := p.over.Load(); over != nil {
		<-*over
	}
}
