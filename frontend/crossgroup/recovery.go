package crossgroup

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/internal/resputil"
	"coordd/internal/submit"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/store"
)

// A record is abandoned once a replica has seen it unchanged in abandonedAfter scans. Counting scans
// rather than time allows for a node that was stalled itself.
const (
	scanInterval   = 250 * time.Millisecond
	abandonedAfter = 8
	// followerScans is the most that a follower counts. A frozen leader may have held renewals up, and the
	// rest gives them time to arrive.
	followerScans = 6
)

// sighting is a record as a replica has last seen it.
type sighting struct {
	version   uint64
	scans     int
	settling  atomic.Bool
	completed atomic.Bool // only the replies are left
}

// Recover settles abandoned transactions in the groups that this node leads, until ctx ends.
func (c *Coordinator) Recover(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	var scanners []*scanner
	wait.EveryTick(ctx, scanInterval, func() {
		for len(scanners) < c.cfg.Cluster.Map().Groups {
			scanners = append(scanners, &scanner{Coordinator: c, group: len(scanners), running: &running})
		}
		for group, s := range scanners {
			if ids := c.takeFinished(group); ids != nil {
				c.post(group, dropCommand(ids...), submit.Options{})
			}
			switch {
			case c.cfg.Leads(group):
				s.scan(ctx)
			case len(scanners) > 1 && c.cfg.HasLeader(group): // without one, no coordinator can renew
				running.Go(func() { s.scan(ctx) }) // a slow command there must not delay the other groups
			}
		}
	})
}

// scanner finds the abandoned records of one group. Followers count too, so that a new leader need not start over.
type scanner struct {
	*Coordinator
	group   int
	running *sync.WaitGroup

	scanning sync.Mutex // guards seen
	seen     map[string]*sighting
}

func (s *scanner) scan(ctx context.Context) {
	if !s.scanning.TryLock() {
		return
	}
	defer s.scanning.Unlock()
	before := s.seen
	s.seen = map[string]*sighting{}
	e := s.cfg.Cluster.Group(s.group).Engine()
	if e == nil {
		return
	}
	leads := s.cfg.Leads(s.group)
	for _, r := range recordsIn(e) {
		seen := before[r.ID]
		if seen == nil || seen.version != r.Version {
			seen = &sighting{version: r.Version}
		}
		if leads || seen.scans < followerScans {
			seen.scans++
		}
		s.seen[r.ID] = seen
		if seen.scans > abandonedAfter && leads {
			s.startSettling(ctx, r, seen)
		}
	}
}

func (s *scanner) startSettling(ctx context.Context, r *crossgroupstate.Record, seen *sighting) {
	// A coordinator that is only slow asks for its replies until its request times out.
	keep := time.Duration(seen.scans)*scanInterval <= s.cfg.RequestTimeout
	if keep && seen.completed.Load() {
		return
	}
	if seen.settling.Swap(true) {
		return
	}
	s.running.Go(func() {
		defer seen.settling.Store(false)
		first := s.recoverRecord(ctx, s.group, r, keep) && !seen.completed.Swap(true)
		if first && (r.Phase != crossgroupstate.Applied || r.Decider == s.group) { // not for kept replies
			s.recovered.Add(1)
		}
	})
}

func (c *Coordinator) recoverRecord(ctx context.Context, group int, r *crossgroupstate.Record, keep bool) (ok bool) {
	if r.Decider >= c.cfg.Cluster.Map().Groups { // this node has not learned of it yet
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.RequestTimeout)
	defer cancel()
	return settle(ctx, c.send, group, r, keep) == nil // or else the next scan tries again
}

func recordsIn(e *commands.Engine) (all []*crossgroupstate.Record) {
	e.Inspect(0, func(tx *store.Tx) { all = crossgroupstate.Records(tx) })
	return all
}

// settle completes the transaction of a record if it has committed, and otherwise aborts it. With keep,
// a completed one leaves its records and replies, which hold nothing.
func settle(ctx context.Context, send sender, group int, r *crossgroupstate.Record, keep bool) error {
	var o *crossgroupstate.Outcome
	if r.Phase != crossgroupstate.Waiting { // a record that has never held cannot have been decided on
		decision, err := send(ctx, r.Decider, crossgroupstate.Resolve(r))
		if err != nil {
			return err
		}
		if decision.IsError() {
			return errors.New(decision.Str)
		}
		o = crossgroupstate.ParseOutcome(decision)
	}
	// A batch goes on without a group that is slow.
	if o == nil || r.Batch && !o.Groups().Has(group) {
		_, err := send(ctx, group, crossgroupstate.Expire(r))
		return err
	}
	if _, _, err := complete(ctx, send, r.ID, &outcome{Outcome: *o}, crossgroupstate.Replies{}, keep); err != nil || keep {
		return err
	}
	_, errs := inParallel(o.Parts, func(p crossgroupstate.Part) (resp.Reply, error) {
		return send(ctx, p.Group, crossgroupstate.Drop(r.ID))
	})
	return errors.Join(errs...)
}

// ForgetAll returns the log commands that abort a group's transactions. A backup of release 0.3.0 can have
// some without their decider.
func ForgetAll(tx *store.Tx) (cmds [][]string) {
	for _, r := range crossgroupstate.Records(tx) {
		cmds = append(cmds, crossgroupstate.Drop(r.ID))
	}
	return cmds
}

// Settle ends all transactions in the engines of a stopped cluster, which are indexed by group and nil
// for one that is lost. A transaction whose decider is lost is aborted.
func Settle(engines []*commands.Engine) {
	send := func(_ context.Context, group int, args []string) (resp.Reply, error) {
		if group >= len(engines) || engines[group] == nil {
			return resp.Reply{}, errors.New("the group is lost")
		}
		view := engines[group].Freeze()
		at := view.Position()
		view.Release()
		return resputil.Recorded(string(engines[group].Apply(at.Index, at.LogTime, [][]byte{core.EncodeCommand(nil, 0, args)})[0])), nil
	}
	ctx := context.Background()
	for group, e := range engines {
		if e == nil {
			continue
		}
		for _, r := range recordsIn(e) {
			if settle(ctx, send, group, r, false) != nil {
				_, _ = send(ctx, group, crossgroupstate.Drop(r.ID)) // the group is not lost
			}
		}
	}
}
