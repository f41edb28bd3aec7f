package crossgroup

import (
	"context"
	"slices"

	"coordd/commands"
	crossgroupstate "coordd/commands/state/crossgroup"
)

// trial finds out before the commit whether the parts of a split MULTI stay within the limits of a request; see
// crossgroupstate.Try. The nil trial is that of a transaction which cannot exceed them.
type trial struct {
	*transaction
	probes []crossgroupstate.Ref
}

// admitsParts reports whether the parts run without limits. Those of a single command need no trial: they are
// cheap writes, or else only one of them writes.
func (t *transaction) admitsParts() bool { return !t.alone }

func (t *transaction) newTrial() *trial {
	mayExceed := func(call commands.Call) bool {
		c := parse(t.table, call)
		return c.spec == nil || commands.MayExceedLimits(c.spec, c.args) || commands.DecodeRequest(call.Args).Shortage != 0
	}
	if !t.admitsParts() || t.meta.Shortage == 0 && !slices.ContainsFunc(t.work.Calls, mayExceed) {
		return nil
	}
	return &trial{transaction: t}
}

// addProbes has the first hold steps of a plan try its parts, except for that of the decider.
func (tr *trial) addProbes(p *plan, decider int) {
	if tr == nil {
		return
	}
	for _, s := range p.shares {
		if s.group != decider && len(s.calls) > 0 {
			tr.probes = append(tr.probes, tr.probe(s, s))
		}
	}
}

// probe adds the trial of a share's part to a claim in its group.
func (tr *trial) probe(claim, s *share) crossgroupstate.Ref {
	return claim.probe(0, crossgroupstate.Try(tr.current.terms.ID, tr.partOf(s))...)
}

// runLate is addProbes for parts that depend on other probes, and so take a further hold step.
func (tr *trial) runLate(ctx context.Context, p *plan, decider int) (probed crossgroupstate.Replies, err error) {
	if tr == nil {
		return nil, nil
	}
	var claims []*share
	for _, s := range p.shares {
		if s.group != decider && len(s.calls) > 0 {
			claims = append(claims, &share{group: s.group})
			tr.probes = append(tr.probes, tr.probe(claims[len(claims)-1], s))
		}
	}
	probed, _, err = tr.current.hold(ctx, claims, crossgroupstate.Extending)
	return probed, err
}

// conclude returns the error of a part that has failed, or else leaves the rest of the trial to the decider.
func (tr *trial) conclude(probed crossgroupstate.Replies, decider *share) error {
	if tr == nil {
		return nil
	}
	decider.Try = true
	for _, r := range tr.probes {
		if reply := probed.At(r); reply.IsError() {
			return refusalError(reply.Str)
		}
		decider.Used.Add(crossgroupstate.ParseUsage(probed.At(r)))
	}
	return nil
}
