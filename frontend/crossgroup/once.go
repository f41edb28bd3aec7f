package crossgroup

import (
	"context"
	"slices"

	"coordd/commands"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/resp"
)

// shareOfOnce returns the share of the group that records the reply to a commands.Request.Once.
func (p *plan) shareOfOnce(once string) *share {
	return p.share(p.slots.Owner(commands.DecodeOnce(once).Slot))
}

// probeOnce asks for the recorded reply. If there is none it gets a refusal, which ONCE does not record.
func (s *share) probeOnce(once string) crossgroupstate.Ref {
	return s.probe(0, commands.Request{Once: once, Command: []string{commands.RefuseName, commands.Spans("").Str}}.Encode()...)
}

// holdRequest is for a ONCE request whose keys are in one group, wherever its record is. It holds only the
// request, so that the consumers of a queue need not take turns.
func (t *transaction) holdRequest(ctx context.Context, p *plan) (draft, error) {
	if _, err := t.begin(p.groups(), p.decider()); err != nil {
		return draft{}, err
	}
	recorder := &share{group: p.slots.Owner(commands.DecodeOnce(t.once).Slot)}
	recorder.Once = t.once
	recorded := recorder.probeOnce(t.once)
	switch probed, _, err := t.hold(ctx, []*share{recorder}); {
	case err != nil:
		return draft{}, err
	case !commands.IsWrongGroup(probed.At(recorded)):
		return draft{reply: probed.At(recorded)}, nil
	}
	merges, _ := p.merges(nil)
	return draft{outcome: t.outcome(p, merges), decider: p.shares[0], how: crossgroupstate.Extending}, nil
}

// popLater is for a request with Preferred keys. It reads them while its own key is held, and takes effect as
// of that read. The key is held before the request, so a consumer that comes too late logs little.
func (t *transaction) popLater(ctx context.Context, p *plan) (draft, error) {
	if len(p.shares) != 1 || p.hasProbes() {
		return draft{}, ErrBusy
	}
	a, err := t.begin(p.groups(), p.decider())
	if err != nil {
		return draft{}, err
	}
	own, recorder := p.shares[0], p.shares[0]
	if group := p.slots.Owner(commands.DecodeOnce(t.once).Slot); group != own.group {
		recorder = &share{group: group}
	}
	recorder.Once = t.once
	exists, recorded := own.probe(t.DB, "exists", own.used[0].Key), recorder.probeOnce(t.once)
	probed, _, err := a.hold(ctx, p.shares, crossgroupstate.InTurn)
	if err != nil || probed.At(exists).Int == 0 {
		return draft{reply: resp.NullArray}, err
	}
	ctx, cancel := context.WithTimeout(ctx, maxLocalWait)
	defer cancel()
	if recorder != own {
		probed, _, err = a.hold(ctx, []*share{recorder}, crossgroupstate.IfFree)
	}
	switch {
	case err == nil && !commands.IsWrongGroup(probed.At(recorded)):
		return draft{reply: probed.At(recorded)}, nil
	case err != nil || !t.preferredAreAbsent(ctx):
		return draft{}, ErrBusy
	}
	merges, _ := p.merges(nil)
	return draft{outcome: t.outcome(p, merges), decider: &share{group: own.group}, how: crossgroupstate.Entered}, nil
}

// preferredAreAbsent does not use EXISTS, which would cause keymiss events.
func (t *transaction) preferredAreAbsent(ctx context.Context) bool {
	var work commands.Transaction
	for _, key := range t.Preferred {
		work.Calls = append(work.Calls, commands.Call{DB: t.DB, Args: []string{"object", "refcount", key}})
	}
	read := t.newRequest(Request{Call: commands.Call{Args: work.Encode(true)}, NoWait: true})
	d, err := read.split(ctx)
	found := d.reply
	return err == nil && len(found.Elems) == len(t.Preferred) && !slices.ContainsFunc(found.Elems, func(r resp.Reply) bool { return !crossgroupstate.IsNull(r) })
}
