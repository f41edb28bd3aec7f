package crossgroup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/frontend/shard"
	"coordd/internal/submit"
	"coordd/internal/wait"
	"coordd/resp"
)

// renewInterval separates an attempt's signs of life. It also asks for its turn that often, because
// effects can be lost.
const renewInterval = 400 * time.Millisecond

// maxLocalWait bounds how long a node keeps others off keys while it waits for its own replicas.
const maxLocalWait = time.Second

// Why an attempt has ended without a result. Another one follows.
var (
	errMoved   = errors.New("crossgroup: a slot has moved")
	errTaken   = errors.New("crossgroup: a key was held out of order, or has changed")
	errLagging = errors.New("crossgroup: a local replica is behind")
	errAgain   = errors.New("crossgroup: the attempt is obsolete")
)

// attempt is one ID's way through the steps.
type attempt struct {
	*Coordinator
	taken   core.GroupSet         // where hold has failed with errTaken
	terms   crossgroupstate.Terms // without keys
	since   time.Time             // when its request began
	turn    wait.Signal
	timed   bool                    // see crossgroupstate.Claim
	seen    crossgroupstate.Reading // of its holds
	newest  *core.Spec              // unless nil, each of its groups must know this call
	abandon func()                  // if set, is called while one of its groups has no leader

	mu      sync.Mutex    // guards all below
	entered core.GroupSet // where it may have a record that it is responsible for
	renewal *time.Timer
}

func (c *Coordinator) begin(decider int, since time.Time, abandon func()) *attempt {
	a := &attempt{Coordinator: c, abandon: abandon, since: since, turn: wait.NewSignal()}
	a.terms = crossgroupstate.NewTerms(c.newID(), decider, c.epochs[decider].Load())
	c.mu.Lock()
	c.turns[a.terms.ID] = a.turn
	c.mu.Unlock()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.renewal = time.AfterFunc(renewInterval, a.renew)
	return a
}

func (a *attempt) renew() {
	a.mu.Lock()
	groups := a.entered
	if a.renewal != nil {
		a.renewal.Reset(renewInterval)
	}
	a.mu.Unlock()
	for group := range members(groups) {
		a.post(group, core.EncodeCommand(nil, 0, crossgroupstate.Renew(a.terms.ID)), submit.Options{Renewal: true})
	}
	if a.abandon != nil && !a.haveLeaders(groups) {
		a.abandon()
	}
	a.turn.Notify()
}

func (a *attempt) setEntered(change func(core.GroupSet) core.GroupSet) (before core.GroupSet) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before, a.entered = a.entered, change(a.entered)
	return before
}

// disown leaves the records to complete or to recovery, and returns their groups.
func (a *attempt) disown() core.GroupSet {
	return a.setEntered(func(core.GroupSet) core.GroupSet { return 0 })
}

// end drops the attempt's records, and reports whether there were any.
func (a *attempt) end() (dropped bool) {
	a.mu.Lock()
	if a.renewal != nil {
		a.renewal.Stop()
	}
	a.renewal = nil
	a.mu.Unlock()
	a.Coordinator.mu.Lock()
	delete(a.turns, a.terms.ID)
	a.Coordinator.mu.Unlock()
	groups := a.disown()
	for group := range members(groups) {
		a.post(group, dropCommand(a.terms.ID), submit.Options{})
	}
	return groups != 0
}

// enter proposes a step with a share's claim until it is not told to wait. Only errors of the group
// leave open whether the step was applied.
func (a *attempt) enter(ctx context.Context, s *share, how crossgroupstate.Entry, step func() (resp.Reply, error)) (resp.Reply, error) {
	// First of all, so that renew gives up the other groups if this one has no leader.
	a.setEntered(func(set core.GroupSet) core.GroupSet { return set | 1<<s.group })
	if a.newest != nil && a.raised[s.group].Await(ctx, a.cfg.Cluster.Group(s.group), a.newest) != nil {
		return resp.Reply{}, a.cfg.Unavailable
	}
	s.JoinWith(a.terms)
	s.Entry, s.Timed, s.Seen = how, a.timed, a.seen
	s.Age = time.Since(a.since).Milliseconds()
	for queued := false; ; queued = true {
		switch reply, err := step(); {
		case queued && ctx.Err() != nil && err == a.cfg.Unavailable:
			return reply, ErrHeld
		case err != nil:
			return reply, err
		case reply.IsError():
			return reply, errMoved
		case !crossgroupstate.MustWait(reply):
			return reply, nil
		case how != crossgroupstate.InTurn:
			return reply, errTaken
		}
		select {
		case <-a.turn:
		case <-ctx.Done():
			return resp.Reply{}, ErrHeld
		}
	}
}

// hold holds the keys of shares, one group after another if how is inTurn. unchanged is the result of WATCH.
func (a *attempt) hold(ctx context.Context, shares []*share, how crossgroupstate.Entry) (probed crossgroupstate.Replies, unchanged bool, err error) {
	holdOne := func(s *share) (resp.Reply, error) {
		return a.enter(ctx, s, how, func() (resp.Reply, error) {
			reply, err := a.send(ctx, s.group, crossgroupstate.Hold(&s.Claim))
			if err != nil && err != errTooLong {
				err = a.cfg.Unavailable // whatever became of the hold, no data has changed
			}
			return reply, err
		})
	}
	atOnce := max(1, len(shares))
	if how == crossgroupstate.InTurn {
		atOnce = 1
	}
	probed, unchanged = crossgroupstate.Replies{}, true
	for next := range slices.Chunk(shares, atOnce) {
		results, errs := inParallel(next, holdOne)
		for i, s := range next {
			if errs[i] == errTaken {
				a.taken |= 1 << s.group
			}
		}
		if err := cmp.Or(errs...); err != nil {
			return nil, false, err
		}
		for i, s := range next {
			held := crossgroupstate.ParseHeld(&s.Claim, results[i])
			a.seen.Add(held.Seen)
			probed[s.group] = held.Probes
			unchanged = unchanged && held.Unchanged
			if slices.ContainsFunc(probed[s.group], func(r resp.Reply) bool { return r.Str == commands.WrongGroup().Str && r.IsError() }) {
				return nil, false, errMoved
			}
		}
	}
	return probed, unchanged, nil
}

// errUnknown is the result of a transaction that may have committed, or has and lacks its reply.
var errUnknown = errors.New("crossgroup: the outcome or reply of a transaction is not known")

// changedNothing reports whether the error of a transaction rules out that it has committed.
func (c *Coordinator) changedNothing(err error) bool {
	_, limit := err.(limitError)
	return limit || err == ErrHeld || err == ErrBusy || err == errNoLeader || errors.Is(err, c.cfg.Unavailable)
}

// refusalError returns the error of a transaction whose trial has had an error reply.
func refusalError(text string) error {
	if commands.IsWrongGroup(resp.Error(text)) {
		return errMoved
	}
	return limitError(text)
}

// outcome is a crossgroupstate.Outcome with what only its coordinator knows.
type outcome struct {
	crossgroupstate.Outcome
	messages []*shard.MessageSteps
	applied  func(group int, replies []resp.Reply) // if set, called for each part as soon as it has run
}

// commit decides and completes a transaction whose keys are held, except for those of the decider
// unless how is entered. If WATCH fails there, the reply is the null array.
func (a *attempt) commit(ctx context.Context, decider *share, how crossgroupstate.Entry, o *outcome) (resp.Reply, error) {
	own := &o.Parts[slices.IndexFunc(o.Parts, func(p crossgroupstate.Part) bool { return p.Group == decider.group })]
	command := own.Command
	own.Command = nil
	reply, err := a.enter(ctx, decider, how, func() (resp.Reply, error) {
		reply, err := a.sendDetached(ctx, decider.group, crossgroupstate.Decide(&decider.Claim, &o.Outcome, command))
		if err != nil && err != errTooLong && !errors.Is(err, a.cfg.Unavailable) {
			a.disown()
		}
		return reply, err
	})
	if err != nil {
		return reply, err
	}
	decision := crossgroupstate.ParseDecision(&decider.Claim, reply)
	switch decision.Verdict {
	case crossgroupstate.WatchChanged:
		return resp.NullArray, nil
	case crossgroupstate.StaleEpoch:
		a.epochs[decider.group].Store(decision.Epoch)
		return reply, errAgain
	case crossgroupstate.Torn:
		return reply, errExpiring
	case crossgroupstate.Refused:
		return reply, refusalError(decision.Refusal)
	}
	o.Time = decision.Time
	defer a.disown()
	a.committed.Add(1)
	for _, steps := range o.messages {
		steps.Commit()
	}
	if o.applied != nil {
		o.applied(decider.group, decision.Replies)
	}
	reply, known, err := complete(ctx, a.sendDetached, a.terms.ID, o, crossgroupstate.Replies{decider.group: decision.Replies}, false)
	if err == nil && o.Once != "" {
		a.forget(a.terms.ID, o.Groups())
	} else if err == nil {
		a.forget(a.terms.ID, 1<<decider.group)
	}
	if !known {
		return reply, errUnknown
	}
	return reply, nil
}

// sendDetached gives a step a timeout of its own. From decide on, the end of the request would cost the
// reply, and leave keys held for longer.
func (a *attempt) sendDetached(ctx context.Context, group int, args []string) (resp.Reply, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), a.cfg.RequestTimeout)
	defer cancel()
	return a.send(ctx, group, args)
}

// sender proposes a step to a group.
type sender func(ctx context.Context, group int, args []string) (resp.Reply, error)

// complete runs the parts of a committed transaction for which there are no replies yet, and records
// its reply for ONCE. known says that it has the reply. After an error the records must stay.
// With keepReplies they stay anyway, so that the coordinator can still get the replies.
func complete(ctx context.Context, send sender, id string, o *outcome, parts crossgroupstate.Replies, keepReplies bool) (reply resp.Reply, known bool, err error) {
	left := slices.DeleteFunc(slices.Clone(o.Parts), func(p crossgroupstate.Part) bool { _, done := parts[p.Group]; return done })
	results, errs := inParallel(left, func(p crossgroupstate.Part) (resp.Reply, error) {
		reply, err := send(ctx, p.Group, crossgroupstate.Finish(id, keepReplies || o.Once != "", p.Command, o.Time))
		if o.applied != nil {
			o.applied(p.Group, reply.Elems)
		}
		return reply, err
	})
	for i, p := range left {
		parts[p.Group] = results[i].Elems
	}
	reply, known = o.Reply(parts)
	if err = cmp.Or(errs...); err != nil || o.Once == "" {
		return reply, known, err
	}
	wire := ""
	if known && !(o.SkipNull && crossgroupstate.IsNull(reply)) {
		wire = string(reply.Append(nil, resp.Wire))
	}
	if _, err = send(ctx, o.OnceGroup, crossgroupstate.RecordReply(id, wire)); err == errTooLong {
		_, err = send(ctx, o.OnceGroup, crossgroupstate.RecordReply(id, "-ERR the command was applied, but its reply is too large for ONCE to keep\r\n"))
	}
	return reply, known, err
}

// Place is a position in the queues of held keys. Once it is reached, no transaction holds them until Leave.
type Place struct{ a *attempt }

// Await returns when the transactions that hold any of names (core.HoldName) in the groups have
// finished, and for commands.AllKeys those that have waited since an earlier time. After an error there is nothing to leave.
func (c *Coordinator) Await(ctx context.Context, since time.Time, groups core.GroupSet, names ...string) (Place, error) {
	var shares []*share
	for group := range members(groups) {
		shares = append(shares, &share{group: group, Claim: crossgroupstate.Claim{Terms: crossgroupstate.Terms{Awaits: names}}})
	}
	if !slices.Contains(names, commands.AllKeys) {
		since = time.Time{}
	}
	a := c.begin(0, since, nil)
	if _, _, err := a.hold(ctx, shares, crossgroupstate.InTurn); err != nil {
		a.end()
		return Place{}, err
	}
	return Place{a}, nil
}

// Kept reports whether the place has been kept in all groups until now. A leader drops one whose node
// has been silent.
func (p Place) Kept(ctx context.Context) bool {
	groups := p.a.setEntered(func(set core.GroupSet) core.GroupSet { return set })
	results, _ := inParallel(slices.Collect(members(groups)), func(group int) (resp.Reply, error) {
		return p.a.send(ctx, group, crossgroupstate.Renew(p.a.terms.ID))
	})
	return !slices.ContainsFunc(results, func(r resp.Reply) bool { return r.Int != 1 })
}

// LeaveSoon is for a command that can queue again. Its attempt may wait for a lagging replica or
// for another group, and must not hold up the clients of other nodes meanwhile.
func (p Place) LeaveSoon() { time.AfterFunc(maxLocalWait, p.Leave) }

// Leave gives up the place, behind what this node has proposed so far.
// It does nothing for the zero Place, or a second time.
func (p Place) Leave() {
	if p.a != nil {
		p.a.end()
	}
}
