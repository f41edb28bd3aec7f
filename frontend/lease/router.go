package lease

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	leasestate "coordd/commands/state/lease"
	"coordd/frontend/shard"
	"coordd/internal/renewal"
	"coordd/internal/slots"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/ring"
)

// revokeWait bounds how long LEASE REVOKE waits for other groups, whose leaders catch up anyway.
const revokeWait = time.Second

// revokePoll separates its checks of a group that has put the release off.
const revokePoll = 5 * time.Millisecond

// Router does the parts of LEASE commands that concern other groups than the one that runs them.
// It implements session.Leases.
type Router struct{ Cluster shard.Cluster }

// Confirm returns an error reply unless the lease exists and the user may use it.
func (r Router) Confirm(ctx context.Context, id string, user commands.LeaseUser) (resp.Reply, error) {
	if invalid := leasestate.CheckID(id); invalid.IsError() {
		return invalid, nil
	}
	ctx = renewal.UrgentRead(ctx) // the command may be a renewal
	for {
		m := r.Cluster.Map()
		owner, err := view(ctx, r.Cluster.Group(m.Owner(ring.SlotOf(id))), leasestate.OwnerQuery(id))
		switch {
		case err != nil:
			return resp.Reply{}, err
		case commands.IsWrongGroup(owner):
			if err := r.Cluster.AwaitMap(ctx, m); err != nil {
				return resp.Reply{}, err
			}
		default:
			return leasestate.CheckOwner(id, user, owner), nil
		}
	}
}

// Revoked releases the attachments of a lease that has just ended, so that the client normally finds
// them gone in every group.
func (r Router) Revoked(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(ctx, revokeWait)
	defer cancel()
	_, _ = r.everySlot(ctx, func(g shard.Group, set slots.Set) part {
		p := viewSlots(ctx, g, set, leasestate.PresentQuery(id))
		if len(leasestate.ParseIDs(p.reply)) == 0 {
			return p
		}
		if err := release(ctx, g, leasestate.MarkRevoked([]string{id})); err != nil {
			return part{err: err}
		}
		for { // a transaction may put the release off, and slots may have left before it
			p = viewSlots(ctx, g, p.covered, leasestate.PresentQuery(id))
			if len(leasestate.ParseIDs(p.reply)) == 0 || !wait.Sleep(ctx, revokePoll) {
				return p
			}
		}
	})
}

// CompleteInfo replaces the attachments in a reply of LEASE INFO by those of all groups.
func (r Router) CompleteInfo(ctx context.Context, id string, info resp.Reply) (resp.Reply, error) {
	replies, err := r.everySlot(ctx, func(g shard.Group, set slots.Set) part { return viewSlots(ctx, g, set, leasestate.AttachedQuery(id)) })
	if err != nil {
		return resp.Reply{}, err
	}
	return leasestate.ReplaceAttachments(info, replies), nil
}

// part is a group's answer for some slots.
type part struct {
	covered slots.Set
	reply   resp.Reply
	err     error
}

// everySlot asks all groups for their slots at once, and returns replies that cover each slot once.
// Slots that are moving are asked for again.
func (r Router) everySlot(ctx context.Context, ask func(shard.Group, slots.Set) part) (replies []resp.Reply, err error) {
	for left := slots.All(); err == nil; {
		var calls sync.WaitGroup
		m := r.Cluster.Map()
		parts := make([]part, m.Groups)
		for i := range parts {
			if set := left.Intersect(m.Ring.SlotsOf(i + 1)); set.Len() > 0 {
				calls.Go(func() { parts[i] = ask(r.Cluster.Group(i), set) })
			}
		}
		calls.Wait()
		for _, p := range parts {
			if err = cmp.Or(err, p.err); p.covered.Len() > 0 {
				left, replies = left.Minus(p.covered), append(replies, p.reply)
			}
		}
		if err != nil || left.Len() == 0 {
			break
		}
		err = r.Cluster.AwaitMap(ctx, m)
	}
	return replies, err
}

// viewSlots runs a read on those slots of a set that g serves.
func viewSlots(ctx context.Context, g shard.Group, set slots.Set, args []string) part {
	wrapped, err := view(ctx, g, commands.InSlots(set, true, args))
	covered, reply, _ := commands.Covered(wrapped)
	if reply.IsError() {
		covered = set
	}
	return part{covered, reply, err}
}

func view(ctx context.Context, g shard.Group, args []string) (resp.Reply, error) {
	replies, err := g.View(ctx, [][]byte{core.EncodeCommand(nil, 0, args)})
	if err != nil {
		return resp.Reply{}, err
	}
	return replies[0], nil
}

func release(ctx context.Context, g shard.Group, ids []string) error {
	_, err := g.Propose(ctx, releaseCommand(ids))
	return err
}

func releaseCommand(ids []string) [][]byte {
	return [][]byte{core.EncodeCommand(nil, 0, leasestate.Release(ids))}
}

// peek reads a local replica without making sure that it is current.
func peek(e *commands.Engine, args []string) resp.Reply {
	replies, _ := e.ViewEncoded(0, rand.Uint64(), [][]byte{core.EncodeCommand(nil, 0, args)}) // this package's reads always decode
	return replies[0]
}
