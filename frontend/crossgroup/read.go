package crossgroup

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/frontend/shard"
	"coordd/resp"
	"coordd/store"
)

// read runs the calls of a plan without holds, and returns errTaken unless their keys stayed unchanged
// from before the first group was confirmed.
func (t *transaction) read(ctx context.Context, p *plan) (crossgroupstate.Replies, error) {
	t.groups = p.groups()
	var remote []*share
	var seen crossgroupstate.Reading
	for _, s := range p.shares {
		if e := t.cfg.Cluster.Group(s.group).Engine(); e == nil {
			remote = append(remote, s)
		} else {
			e.Inspect(0, func(tx *store.Tx) {
				for _, k := range s.used {
					s.Watched = append(s.Watched, commands.Watched{DB: k.DB, Key: k.Key, Version: tx.On(k.DB).WatchVersion(k.Key)})
				}
				s.Seen, s.flushes = crossgroupstate.ReadingOf(tx, s.Keys), crossgroupstate.Flushes(tx)
				if p.lists {
					s.names = crossgroupstate.NamesVersion(tx)
				}
			})
		}
	}
	if _, errs := inParallel(remote, func(s *share) (resp.Reply, error) { return resp.Reply{}, t.watchRemote(ctx, s, p.lists) }); errors.Join(errs...) != nil {
		return nil, t.cfg.Unavailable
	}
	if p.lists { // a transaction may have changed names in some groups before their versions were taken
		if err := AwaitCommitted(shard.AtLeader(ctx), t.cfg.Cluster, t.groups); err != nil { // each poll would wait for a lagging replica
			return nil, t.cfg.Unavailable
		}
	}
	results, errs := inParallel(p.shares, func(s *share) (resp.Reply, error) { return t.viewOn(ctx, s.group, true, t.viewOf(s)) })
	if errors.Join(errs...) != nil {
		return nil, t.cfg.Unavailable
	}
	for i, s := range p.shares {
		if hasChanged(s, results[i]) {
			t.reads--
			return nil, errTaken
		}
		seen.Add(s.Seen)
	}
	parts, err := partsOfReads(p, results)
	if err == nil && t.checksExpiry() && seen.Torn() {
		return nil, errExpiring
	}
	return parts, err
}

// hasChanged reports whether the reply to a share's view shows a key that is held, or has a new version.
func hasChanged(s *share, reply resp.Reply) bool {
	if _, held := commands.HeldName(reply); held || reply.Kind == resp.NullArrayKind {
		return true
	}
	if reply.IsError() || slices.ContainsFunc(reply.Elems, commands.IsWrongGroup) {
		return false
	}
	_, flushes := crossgroupstate.ParseReading(reply.Elems[len(s.calls)])
	return flushes != s.flushes // swapped there and back, keys have their old versions
}

// partsOfReads takes the replies to the views of a plan's shares.
func partsOfReads(p *plan, results []resp.Reply) (crossgroupstate.Replies, error) {
	parts := crossgroupstate.Replies{}
	for i, s := range p.shares {
		switch {
		case commands.IsWrongGroup(results[i]) || slices.ContainsFunc(results[i].Elems, commands.IsWrongGroup):
			return nil, errMoved
		case results[i].IsError(): // the replies are too large to be sent together
			parts[s.group] = slices.Repeat(results[i:i+1], len(s.calls))
		default:
			parts[s.group] = results[i].Elems
		}
	}
	return parts, nil
}

func (t *transaction) watchRemote(ctx context.Context, s *share, withNames bool) error {
	cmds := make([][]byte, len(s.used))
	for i, k := range s.used {
		cmds[i] = core.EncodeCommand(nil, k.DB, []string{commands.KeyVersion.Name, k.Key})
	}
	cmds = append(cmds, core.EncodeCommand(nil, 0, crossgroupstate.ReadingQuery(s.Keys...)))
	if withNames {
		cmds = append(cmds, core.EncodeCommand(nil, 0, crossgroupstate.NamesQuery()))
	}
	replies, err := t.cfg.Cluster.Group(s.group).View(ctx, cmds)
	if err != nil {
		return err
	}
	for i, k := range s.used {
		s.Watched = append(s.Watched, commands.Watched{DB: k.DB, Key: k.Key, Version: uint64(replies[i].Int)})
	}
	s.Seen, s.flushes = crossgroupstate.ParseReading(replies[len(s.used)])
	if withNames {
		s.names = replies[len(replies)-1].Str
	}
	return nil
}

// viewOf returns the read that runs the calls of a share.
func (t *transaction) viewOf(s *share) []string {
	calls := append(slices.Clip(s.calls), commands.Call{Args: crossgroupstate.ReadingQuery()})
	args := (&commands.Transaction{Watched: s.Watched, Calls: calls}).Encode(true)
	if t.ReadBudget > 0 {
		args = crossgroupstate.Within(t.ReadBudget, args)
	}
	if s.names != "" {
		args = crossgroupstate.IfNames(s.names, args)
	}
	return commands.Request{NoTouch: t.meta.NoTouch, View: true, Command: args}.Encode()
}

// viewOn runs a read in a group. Unless it must be recent, a local replica answers it at once.
func (c *Coordinator) viewOn(ctx context.Context, group int, recent bool, args []string) (resp.Reply, error) {
	g, cmds := c.cfg.Cluster.Group(group), [][]byte{core.EncodeCommand(nil, 0, args)}
	var views []resp.Reply
	var err error
	if e, now := g.Engine(), g.Now(); !recent && e != nil && now != 0 {
		views, err = e.ViewEncoded(now, rand.Uint64(), cmds)
	} else {
		views, err = shard.Read(ctx, g, cmds)
	}
	if err != nil {
		return resp.Reply{}, err
	}
	return views[0], nil
}
