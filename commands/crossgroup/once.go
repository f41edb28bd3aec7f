package crossgroup

import (
	"context"
	"slices"

	"coordd/commands"
	"coordd/resp"
)

// shareOfOnce returns the share of the group that records the reply to a commands.Request.Once.
func (p *plan) shareOfOnce(once string) *share {
	return p.share(p.slots.Owner(commands.DecodeOnce(once).Slot))
}

// probeOnce asks for the recorded reply. If there is none it gets a refusal, which ONCE does not record.
func (s *share) probeOnce(once string) ref {
	return s.probe(0, commands.Request{Once: once, Command: []string{commands.RefuseName, commands.Spans("").Str}}.Encode()...)
}

// runOnceInGroup runs a ONCE request whose keys are in one group, wherever its record is. It holds only the
// request, so that the consumers of a queue need not take turns.
func (t *transaction) runOnceInGroup(ctx context.Context, p *plan) (resp.Reply, error) {
	a, err := t.begin(ctx, p)
	if err != nil {
		return resp.Reply{}, err
	}
	defer t.end(a)
	recorder := &share{group: p.slots.Owner(commands.DecodeOnce(t.once).Slot)}
	recorder.Once = t.once
	recorded := recorder.probeOnce(t.once)
	probed, _, err := t.hold(ctx, a, []*share{recorder})
	if err != nil {
		return resp.Reply{}, err
	}
	if !commands.IsWrongGroup(probed.at(recorded)) {
		return probed.at(recorded), nil
	}
	merges, _ := p.merges(nil)
	o := t.outcome(p, merges)
	o.OnceGroup = recorder.group
	reply, err := a.commit(ctx, p.shares[0], extending, o)
	t.contended = err == errTaken
	return reply, err
}

// runLaterPop runs a request with Preferred keys. It reads them while its own key is held, and takes effect as
// of that read. The key is held before the request, so a consumer that comes too late logs little.
func (t *transaction) runLaterPop(ctx context.Context, p *plan) (resp.Reply, error) {
	if !t.v4 || !p.split(t.work.Calls) || len(p.shares) != 1 || p.hasProbes() {
		return resp.Reply{}, ErrBusy
	}
	a, err := t.begin(ctx, p)
	if err != nil {
		return resp.Reply{}, err
	}
	defer t.end(a)
	own, recorder := p.shares[0], p.shares[0]
	if group := p.slots.Owner(commands.DecodeOnce(t.once).Slot); group != own.group {
		recorder = &share{group: group}
	}
	recorder.Once = t.once
	exists, recorded := own.probe(t.DB, "exists", own.used[0].Key), recorder.probeOnce(t.once)
	probed, _, err := a.hold(ctx, p.shares, inTurn)
	if err != nil || probed.at(exists).Int == 0 {
		return resp.NullArray, err
	}
	brief, cancel := context.WithTimeout(ctx, maxLocalWait)
	defer cancel()
	if recorder != own {
		if probed, _, err = a.hold(brief, []*share{recorder}, ifFree); err != nil {
			return resp.Reply{}, ErrBusy
		}
	}
	if !commands.IsWrongGroup(probed.at(recorded)) {
		return probed.at(recorded), nil
	}
	if !t.preferredAreAbsent(brief) {
		return resp.Reply{}, ErrBusy
	}
	merges, _ := p.merges(nil)
	o := t.outcome(p, merges)
	o.OnceGroup = recorder.group
	return a.commit(ctx, &share{group: own.group}, entered, o)
}

// preferredAreAbsent does not use EXISTS, which would cause keymiss events.
func (t *transaction) preferredAreAbsent(ctx context.Context) bool {
	var work commands.Transaction
	for _, key := range t.Preferred {
		work.Calls = append(work.Calls, commands.Call{DB: t.DB, Args: []string{"object", "refcount", key}})
	}
	read := t.newTransaction(Request{Call: commands.Call{Args: work.Encode(true)}, NoWait: true})
	found, err := read.attempt(ctx)
	return err == nil && len(found.Elems) == len(t.Preferred) && !slices.ContainsFunc(found.Elems, func(r resp.Reply) bool { return !isNull(r) })
}
