package lease

import (
	"context"
	"errors"
	"slices"

	leasestate "coordd/commands/state/lease"
	"coordd/frontend/shard"
	"coordd/ring"
)

// ReleaseEnded releases the attachments that ended leases of other groups still have in g.
// It is for a caller that cannot leave that to the group's Follower.
func ReleaseEnded(ctx context.Context, c shard.Cluster, g shard.Group) error {
	for cursor := int64(0); ; {
		page, err := view(ctx, g, leasestate.ForeignQuery(cursor))
		if err != nil {
			return err
		}
		if page.IsError() {
			return errors.New(page.Str)
		}
		next, foreign := leasestate.ParseForeign(page)
		ids, err := selectEnded(ctx, c, foreign)
		if err != nil {
			return err
		}
		for batch := range slices.Chunk(ids, leasestate.BatchSize) {
			if err := release(ctx, g, batch); err != nil {
				return err
			}
		}
		if cursor = next; cursor == 0 {
			return nil
		}
	}
}

// selectEnded returns the leases that their home groups no longer have.
func selectEnded(ctx context.Context, c shard.Cluster, foreign []string) (ended []string, err error) {
	byHome := map[int][]string{}
	for _, id := range foreign {
		home := c.Map().Owner(ring.SlotOf(id))
		byHome[home] = append(byHome[home], id)
	}
	for home, ids := range byHome {
		owners, err := viewOwners(ctx, c.Group(home), ids)
		if err != nil {
			return nil, err
		}
		for i, id := range ids {
			if leasestate.HasEnded(owners[i]) {
				ended = append(ended, id)
			}
		}
	}
	return ended, nil
}
