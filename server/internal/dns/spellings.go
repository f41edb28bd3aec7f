package dns

import (
	"context"
	"errors"
	"slices"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/state/queries"
	"coordd/internal/slots"
	"coordd/resp"
)

// spellings returns the sorted keys of the pools that spell a name with capitals. They may be in any
// slot, so it asks groups until their replies cover all slots. With an error, keys may be missing.
func (r *poolRead) spellings(ctx context.Context, name string) (keys []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	var done slots.Set
	for slot := range uint16(slots.Count) {
		for !done.Has(slot) {
			m := r.raft.Map()
			group := m.Ring.Owner(slot)
			owned := m.Ring.SlotsOf(group)
			covered, found, failed := r.spellingsIn(ctx, group, owned, name)
			if failed == nil && !covered.Has(slot) {
				failed = r.raft.AwaitMap(ctx, m)
			}
			if failed != nil { // another group may still have the pool
				covered, err = owned, failed
			}
			done, keys = done.Union(covered), append(keys, found...)
		}
	}
	slices.Sort(keys)
	return keys, err
}

// spellingsIn asks one group, and returns those of its slots that it served.
func (r *poolRead) spellingsIn(ctx context.Context, group int, owned slots.Set, name string) (served slots.Set, keys []string, err error) {
	cmds := [][]byte{core.EncodeCommand(nil, 0, commands.InSlots(owned, true, queries.Capitalized(r.prefix, name)))}
	for ctx.Err() == nil {
		replies, err := r.view(ctx, group, cmds)
		if err != nil {
			return served, nil, err
		}
		served, reply, _ := commands.Covered(replies[0])
		if reply.IsError() {
			return served, nil, errors.New(reply.Str)
		}
		if reply.Kind == resp.ArrayKind || served == (slots.Set{}) {
			for _, key := range reply.Elems {
				keys = append(keys, strings.Clone(key.Str))
			}
			return served, keys, nil
		}
	}
	return served, nil, ctx.Err()
}
