package lease

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"coordd/commands/shard"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/ring"
)

// ReleaseEnded releases the attachments that ended leases of other groups still have in g.
// It is for a caller that cannot leave that to the group's Follower.
func ReleaseEnded(ctx context.Context, c shard.Cluster, g shard.Group) error {
	for cursor := int64(0); ; {
		page, err := view(ctx, g, logcmd.LeaseForeign, strconv.FormatInt(cursor, 10))
		if err != nil {
			return err
		}
		if page.IsError() {
			return errors.New(page.Str)
		}
		ids, err := selectEnded(ctx, c, page.Elems[1].Elems)
		if err != nil {
			return err
		}
		for batch := range slices.Chunk(ids, batchLeases) {
			if err := release(ctx, g, batch); err != nil {
				return err
			}
		}
		if cursor = page.Elems[0].Int; cursor == 0 {
			return nil
		}
	}
}

// selectEnded returns the leases that their home groups no longer have.
func selectEnded(ctx context.Context, c shard.Cluster, leases []resp.Reply) (ended []string, err error) {
	byHome := map[int][]string{}
	for _, id := range leases {
		home := c.Map().Owner(ring.SlotOf(id.Str))
		byHome[home] = append(byHome[home], id.Str)
	}
	for home, ids := range byHome {
		owners, err := viewOwners(ctx, c.Group(home), ids)
		if err != nil {
			return nil, err
		}
		for i, id := range ids {
			if owners[i].Kind == resp.NullKind {
				ended = append(ended, id)
			}
		}
	}
	return ended, nil
}
