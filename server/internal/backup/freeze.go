package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/crossgroup"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/frozen"
	"coordd/server/internal/shards"
)

// A node freezes a group that it does not host with FreezeCall, and reads it with ViewQuery.
const (
	FreezeCall = "freeze"
	ViewQuery  = "frozen"
)

const (
	// maxExports bounds the backups and exports that a node runs at once. Each pins the old
	// version of every key that is written meanwhile.
	maxExports         = 4
	refreezePause      = 20 * time.Millisecond
	viewExpiryInterval = 10 * time.Second

	// While the node is busy, an export works for exportSlice and then sleeps exportSleepFactor
	// times as long, which protects client latency on machines with few cores.
	exportSlice       = 250 * time.Microsecond
	exportSleepFactor = 15
)

// frozenCluster is one view per group, such that exactly one serves each slot.
type frozenCluster struct {
	views []groupView // from the first group to the last with slots
	ring  ring.Ring
}

type groupView struct {
	frozen.View
	id int
}

// freezeGroups returns views that contain every write acknowledged before the call. The
// caller must call endExport. The text of an error is a RESP error reply.
func (s *Service) freezeGroups() (cut frozenCluster, err error) {
	defer func() {
		if err != nil {
			s.exports.Add(-1)
		}
	}()
	if s.exports.Add(1) > maxExports {
		return cut, fmt.Errorf("ERR %d backups or exports are already running on this node; try again later", maxExports)
	}
	ctx, cancel := context.WithTimeout(s.Running, s.Raft.RequestTimeout)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(refreezePause) {
		if cut, err = s.freezeOnce(ctx); err == nil && cut.matchesRing(s.Raft.InitialRing()) {
			return cut, nil
		}
		if cut.release(); err != nil {
			return cut, errors.New(s.Raft.NoLeader().Str)
		}
	}
	return cut, fmt.Errorf("ERR slots have been between two groups for %v; see CLUSTER RESHARD STATUS and try again", s.Raft.RequestTimeout)
}

func (s *Service) endExport(cut frozenCluster) {
	cut.release()
	s.exports.Add(-1)
}

// freezeOnce keeps transactions across groups out meanwhile, so that each is in all views or in none.
func (s *Service) freezeOnce(ctx context.Context) (cut frozenCluster, err error) {
	cut.ring = s.Raft.Map().Ring
	cut.views = make([]groupView, cut.ring.Groups())
	// The decider of an open transaction may be a group that has no slots any more.
	if s.Raft.Map().Groups == 1 {
		return cut, s.takeViews(ctx, cut)
	}
	barrier, err := s.Transactions.Await(ctx, time.Now(), core.AllGroups>>(64-len(cut.views)), commands.AllKeys)
	if err != nil {
		return cut, err
	}
	defer barrier.Leave()
	if err = s.takeViews(ctx, cut); err == nil && !barrier.Kept(ctx) {
		err = crossgroup.ErrHeld
	}
	return cut, err
}

func (s *Service) takeViews(ctx context.Context, cut frozenCluster) error {
	for id, view := range shards.ByID(cut.views) {
		view.id = id
		if err := s.Raft.ReadIndex(ctx, id); err != nil {
			return err
		}
	}
	var calls sync.WaitGroup
	failures := make([]error, len(cut.views))
	for i, view := range cut.views { // a second loop keeps the views close in time
		if e := s.Raft.Shard(view.id).Engine(); e != nil {
			cut.views[i].View = frozen.Take(e)
		} else {
			calls.Go(func() { cut.views[i].View, failures[i] = s.freezeRemote(ctx, view.id) })
		}
	}
	calls.Wait()
	return cmp.Or(failures...)
}

// matchesRing is false if slots changed their owner while the views were taken.
func (c frozenCluster) matchesRing(initial ring.Ring) bool {
	for _, view := range c.views {
		id, info := view.id, view.Info()
		if !info.Restricted {
			info.Slots = initial.SlotsOf(id)
		}
		if info.Slots != c.ring.SlotsOf(id) {
			return false
		}
	}
	return true
}

func (c frozenCluster) release() {
	var releases sync.WaitGroup
	for _, view := range c.views {
		if view.View != nil {
			releases.Go(view.Release)
		}
	}
	releases.Wait()
}

// freezeRemote takes a view at the group's leader. It stays readable if that node loses the
// leadership or the replica.
func (s *Service) freezeRemote(ctx context.Context, id int) (frozen.View, error) {
	reply, err := s.Raft.Route(id).Call(ctx, FreezeCall, nil)
	if err != nil {
		return nil, err
	}
	var handle frozen.Handle
	if err := json.Unmarshal(reply, &handle); err != nil {
		return nil, err
	}
	return frozen.NewRemote(s.Running, handle, s.askFrozen), nil
}

// ServeFreeze answers FreezeCall.
func (s *Service) ServeFreeze(ctx context.Context, g *raftfsm.Group, _ string, _ []byte) ([]byte, error) {
	if _, err := g.ReadIndex(ctx); err != nil {
		return nil, err
	}
	r, ok := s.Raft.Replica(int(g.ID))
	if !ok || r.Raft != g {
		return nil, raftfsm.ErrUnavailable
	}
	view := frozen.Take(r.Engine)
	handle := frozen.Handle{Node: s.Raft.ID(), ID: rand.Text(), Info: view.Info()}
	s.lent.Add(handle.ID, view, s.paced)
	return json.Marshal(handle)
}

func (s *Service) askFrozen(ctx context.Context, node string, request []byte) ([]byte, error) {
	if node == s.Raft.ID() { // the replica has just moved here
		return s.lent.Serve(request)
	}
	return s.Raft.QueryPeer(ctx, node, ViewQuery, request)
}

// ServeView answers ViewQuery.
func (s *Service) ServeView(_ string, request []byte) ([]byte, error) { return s.lent.Serve(request) }

// ExpireViews releases the views that other nodes have abandoned, and all once ctx ends.
func (s *Service) ExpireViews(ctx context.Context) {
	wait.EveryTick(ctx, viewExpiryInterval, s.lent.Expire)
	s.lent.Close()
}

// pacedWriter slows the goroutine that writes to it while the node has other work, and
// fails once the node stops.
type pacedWriter struct {
	w       io.Writer
	service *Service
	seen    uint64    // the node's activity after the last slice
	began   time.Time // start of this slice
}

func (s *Service) paced(w io.Writer) io.Writer {
	return &pacedWriter{w: w, service: s, seen: s.workDone(), began: time.Now()}
}

// Write implements io.Writer.
func (p *pacedWriter) Write(b []byte) (int, error) {
	if worked := time.Since(p.began); worked >= exportSlice {
		if err := p.service.Running.Err(); err != nil {
			return 0, fmt.Errorf("the node is stopping: %w", err)
		}
		if activity := p.service.workDone(); activity != p.seen {
			p.seen = activity
			time.Sleep(exportSleepFactor * min(worked, 4*exportSlice)) // anything longer was I/O
		}
		p.began = time.Now()
	}
	return p.w.Write(b)
}

// workDone changes when the node answers commands or applies entries. It does no I/O.
func (s *Service) workDone() uint64 {
	total := s.Commands()
	for r := range s.Raft.Hosted() {
		total += uint64(r.Engine.LogTime())
	}
	return total
}
