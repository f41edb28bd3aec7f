// Package logtime keeps a group's time, and commits the entries that change it.
//
// The leader stamps each entry with log time, which advances with its monotonic clock. Followers
// track that clock through surveys, so the next leader continues from it. Wall time is log time
// plus an offset in the log, which follows the majority's clocks (wall.go). When a deadline is due
// and no client writes, the leader commits a tick.
package logtime

import (
	"errors"
	"time"

	"coordd/internal/longlock"
	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/transport"
)

// Surveys reports the other nodes' clocks and versions; see monitor.Monitor.
type Surveys interface {
	Survey(timeout time.Duration, voters []cluster.Member) monitor.Survey
	Latest() *monitor.Survey
}

// Config connects a Keeper to its node.
type Config struct {
	Surveys     Surveys
	NextVersion func(group uint32, s monitor.Survey) int // the feature version that the group may have
	Skipped     func() int64                             // the ms that the cluster has been fast-forwarded
	StaleReads  bool                                     // reads do not ask for ticks, so each deadline gets its own
}

// Keeper keeps the time of one replica.
type Keeper struct {
	replica *replica.Replica
	cfg     Config
	ticking longlock.Mutex // held while a tick is in flight
	ticked  int64          // the log time of tickWhenDue's last tick for a deadline; used by that only

	// Reschedule must be notified when the machine's next deadline may have changed on the leader.
	Reschedule wait.Signal
	Surveyed   wait.Signal // must be notified after each periodic survey
}

// NewKeeper returns the Keeper of r.
func NewKeeper(r *replica.Replica, cfg Config) *Keeper {
	return &Keeper{replica: r, cfg: cfg, Reschedule: wait.NewSignal(), Surveyed: wait.NewSignal()}
}

// Start starts goroutines that end with the replica.
func (k *Keeper) Start() {
	k.replica.Go(k.tickWhenDue)
	k.replica.Go(k.followSurveys)
}

var errNoClocks = errors.New("a majority of the voters did not report their clocks")

// StartTerm commits the entries that a new leader needs before it serves.
func (k *Keeper) StartTerm() error {
	r := k.replica
	if err := r.Commit(entry.Tick, k.outageStart(), 0); err != nil { // all earlier entries are applied then
		return err
	}
	if err := k.reachOldestVersion(); err != nil {
		return err
	}
	if err := k.startClock(); err != nil {
		return err
	}
	return r.SkipTo(k.cfg.Skipped()) // the group may be newer than a fast-forward
}

func (k *Keeper) startClock() error {
	r := k.replica
	if _, synced := r.Clock.Micros(); !synced {
		return k.resume()
	}
	return r.Commit(entry.Start, r.Clock.Now(), 0)
}

// outageStart estimates the log time up to which the previous leader worked. Counting
// from its last entry instead would let frequent elections stop the lease clock.
func (k *Keeper) outageStart() int64 {
	r, last := k.replica, k.replica.LogTime()
	if _, synced := r.Clock.Micros(); !synced {
		return last
	}
	contact := r.Clock.Now() - time.Since(r.Raft.LastContact()).Milliseconds()
	return min(max(contact, last), last+fsm.LeaseTick)
}

// resume starts a term on a node that has lost track of log time by restarting. It takes the
// time from a peer that kept running, or else from the majority's wall clocks.
func (k *Keeper) resume() error {
	r := k.replica
	s := k.cfg.Surveys.Survey(transport.RPCTimeout, r.Voters())
	wall, ok := s.MajorityWall(r.Voters())
	if !ok {
		return errNoClocks
	}
	if !k.syncClock(s) {
		if spread := time.Duration(wall.Hi-wall.Lo) * time.Microsecond; spread > transport.RPCTimeout { // more than a slow answer explains
			r.Env.Log.Warn("the reachable nodes' clocks disagree, so key TTLs resume from the earliest; check NTP", "group", r.ID, "spread", spread)
		}
		k.advanceTo(wall)
	}
	if err := r.Commit(entry.Start, r.Clock.Now(), 0); err != nil {
		return err
	}
	return k.stepWallTime(k.wallError(s))
}

// tickWhenDue commits a tick when a deadline or a lease tick is due and no client writes.
func (k *Keeper) tickWhenDue() {
	const idle = time.Hour
	r, t := k.replica, time.NewTimer(idle)
	defer t.Stop()
	for {
		select {
		case <-r.Context.Done():
			return
		case <-k.Reschedule:
		case <-t.C:
		}
		pause := idle
		if due := k.nextTick(); due != 0 && r.ServingTerm() != 0 {
			pause = time.Duration(min(due-r.Clock.Now(), idle.Milliseconds())) * time.Millisecond // min prevents an overflow
			if pause <= 0 && k.tickFor(due) != nil {
				pause = cluster.PollInterval
			}
		}
		t.Reset(pause)
	}
}

// tickFor commits ticks until nextTick has moved on from due.
func (k *Keeper) tickFor(due int64) error {
	r, now := k.replica, k.replica.Clock.Now()
	forDeadline := r.Due(now)
	err := k.TickWhile(func() bool { return k.nextTick() == due })
	if forDeadline {
		k.ticked = now
	}
	return err
}

// TickWhile commits entries that only advance time for as long as needed returns true.
// Only one is in flight: ticks queued during a stall would fill the gap that reveals it.
func (k *Keeper) TickWhile(needed func() bool) error {
	for {
		if ticked, err := k.tickIf(needed); !ticked || err != nil {
			return err
		}
	}
}

// tickIf holds the lock for one tick only, so that a read does not wait for a whole backlog.
func (k *Keeper) tickIf(needed func() bool) (ticked bool, err error) {
	k.ticking.Lock()
	defer k.ticking.Unlock()
	if !needed() {
		return false, nil
	}
	return true, k.replica.Commit(entry.Tick, k.replica.Clock.Now(), 0)
}

// expiryInterval is the least time (ms) between two ticks for deadlines that are not urgent. A lone one
// is still on time, and a stream of them costs 20 syncs a second.
const expiryInterval = 50

// nextTick returns the log time at which the group needs an entry, or 0 for never.
func (k *Keeper) nextTick() int64 {
	r := k.replica
	due := r.NextDeadline()
	if due > r.LogTime() && !k.cfg.StaleReads { // a backlog is not delayed
		due = max(due, k.ticked+expiryInterval)
		if urgent := r.NextUrgentDeadline(); urgent != 0 {
			due = min(due, urgent)
		}
	}
	if r.HasLeases() {
		tick := r.LogTime() + fsm.LeaseTick
		if due == 0 || tick < due { // the leases of slots that are moving in have no deadline here yet
			return tick
		}
	}
	return due
}
