package crossgroup

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"coordd/commands"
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
			})
		}
	}
	if _, errs := inParallel(remote, func(s *share) (resp.Reply, error) { return resp.Reply{}, t.watchRemote(ctx, s) }); errors.Join(errs...) != nil {
		return nil, t.cfg.Unavailable
	}
	results, errs := inParallel(p.shares, func(s *share) (resp.Reply, error) { return t.view(ctx, s) })
	if errors.Join(errs...) != nil {
		return nil, t.cfg.Unavailable
	}
	parts := crossgroupstate.Replies{}
	for i, s := range p.shares {
		switch _, held := commands.HeldName(results[i]); {
		case held || results[i].Kind == resp.NullArrayKind:
			t.reads--
			return nil, errTaken
		case commands.IsWrongGroup(results[i]) || slices.ContainsFunc(results[i].Elems, commands.IsWrongGroup):
			return nil, errMoved
		case results[i].IsError(): // the replies are too large to be sent together
			results[i].Elems = slices.Repeat(results[i:i+1], len(s.calls))
		default: // swapped there and back, keys have their old versions
			if _, flushes := crossgroupstate.ParseReading(results[i].Elems[len(s.calls)]); flushes != s.flushes {
				t.reads--
				return nil, errTaken
			}
		}
		parts[s.group] = results[i].Elems
		seen.Add(s.Seen)
	}
	if t.checksExpiry() && seen.Torn() {
		return nil, errExpiring
	}
	return parts, nil
}

func (t *transaction) watchRemote(ctx context.Context, s *share) error {
	cmds := make([][]byte, len(s.used))
	for i, k := range s.used {
		cmds[i] = commands.EncodeCommand(nil, k.DB, []string{commands.KeyVersion.Name, k.Key})
	}
	cmds = append(cmds, commands.EncodeCommand(nil, 0, crossgroupstate.ReadingQuery(s.Keys...)))
	versions, err := t.cfg.Cluster.Group(s.group).View(ctx, cmds)
	if len(versions) > len(s.used) {
		s.Seen, s.flushes = crossgroupstate.ParseReading(versions[len(s.used)])
		versions = versions[:len(s.used)]
	}
	for i, v := range versions {
		s.Watched = append(s.Watched, commands.Watched{DB: s.used[i].DB, Key: s.used[i].Key, Version: uint64(v.Int)})
	}
	return err
}

func (t *transaction) view(ctx context.Context, s *share) (resp.Reply, error) {
	calls := append(slices.Clip(s.calls), commands.Call{Args: crossgroupstate.ReadingQuery()})
	args := (&commands.Transaction{Watched: s.Watched, Calls: calls}).Encode(true)
	if t.ReadBudget > 0 {
		args = crossgroupstate.Within(t.ReadBudget, args)
	}
	return t.viewOn(ctx, s.group, true, commands.Request{NoTouch: t.meta.NoTouch, View: true, Command: args}.Encode())
}

// viewOn runs a read in a group. Unless it must be recent, a local replica answers it at once.
func (c *Coordinator) viewOn(ctx context.Context, group int, recent bool, args []string) (resp.Reply, error) {
	g, cmds := c.cfg.Cluster.Group(group), [][]byte{commands.EncodeCommand(nil, 0, args)}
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
