package crossgroup

import (
	"context"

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
