package lease

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/resp"
	"coordd/ring"
)

// revokeWait bounds how long LEASE REVOKE waits for other groups, whose leaders catch up anyway.
const revokeWait = time.Second

// Router does the parts of LEASE commands that concern other groups than the one that runs them.
// It implements session.Leases.
type Router struct{ Cluster shard.Cluster }

// Confirm returns an error reply unless the lease exists and the user may use it.
func (r Router) Confirm(ctx context.Context, id string, user commands.LeaseUser) (resp.Reply, error) {
	if !isID(id) {
		return errID, nil
	}
	for {
		m := r.Cluster.Map()
		owner, err := view(ctx, r.Cluster.Group(m.Owner(ring.SlotOf(id))), ownerName, id)
		switch {
		case err != nil:
			return resp.Reply{}, err
		case commands.IsWrongGroup(owner):
			if err := r.Cluster.AwaitMap(ctx, m); err != nil {
				return resp.Reply{}, err
			}
		case owner.Kind == resp.NullKind:
			return errNoLease(id), nil
		case owner.IsError():
			return owner, nil
		case !mayUse(user, owner.Str):
			return errNotOwner, nil
		default:
			return resp.OK, nil
		}
	}
}

// Revoked releases the attachments of a lease that has just ended, so that the client normally finds
// them gone in every group.
func (r Router) Revoked(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(ctx, revokeWait)
	defer cancel()
	r.eachGroup(func(_ int, g shard.Group) {
		if found, err := view(ctx, g, presentName, id); err == nil && len(found.Elems) > 0 {
			_ = release(ctx, g, []string{id})
		}
	})
}

// CompleteInfo replaces the attachments in a reply of LEASE INFO by those of all groups.
func (r Router) CompleteInfo(ctx context.Context, id string, info resp.Reply) (resp.Reply, error) {
	var (
		parts [ring.MaxGroups]resp.Reply
		errs  [ring.MaxGroups]error
	)
	r.eachGroup(func(i int, g shard.Group) { parts[i], errs[i] = view(ctx, g, attachedName, id) })
	count, rows := resp.Int(0), []resp.Reply(nil)
	for i, part := range parts {
		if errs[i] != nil || part.IsError() {
			return part, errs[i]
		}
		if len(part.Elems) > 0 {
			count.Int, rows = count.Int+part.Elems[0].Int, append(rows, part.Elems[1].Elems...)
		}
	}
	last := len(info.Elems) - 1
	info.Elems[last-2], info.Elems[last] = count, resp.Array(rows[:min(len(rows), maxListed)]...)
	return info, nil
}

// eachGroup calls f for all groups with slots at once.
func (r Router) eachGroup(f func(index int, g shard.Group)) {
	var calls sync.WaitGroup
	m := r.Cluster.Map()
	for i := range m.Groups {
		if m.Ring.SlotsOf(i+1).Len() > 0 {
			calls.Go(func() { f(i, r.Cluster.Group(i)) })
		}
	}
	calls.Wait()
}

func view(ctx context.Context, g shard.Group, args ...string) (resp.Reply, error) {
	replies, err := g.View(ctx, [][]byte{commands.EncodeCommand(nil, 0, args)})
	if err != nil {
		return resp.Reply{}, err
	}
	return replies[0], nil
}

func release(ctx context.Context, g shard.Group, ids []string) error {
	_, err := g.Propose(ctx, [][]byte{commands.EncodeCommand(nil, 0, append([]string{releaseName}, ids...))})
	return err
}

// peek reads a local replica without making sure that it is current.
func peek(e *commands.Engine, args ...string) resp.Reply {
	replies, _ := e.ViewEncoded(0, rand.Uint64(), [][]byte{commands.EncodeCommand(nil, 0, args)}) // this package's reads always decode
	return replies[0]
}
