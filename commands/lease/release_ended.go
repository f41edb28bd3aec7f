package lease

import (
	"context"
	"errors"
	"slices"

	"coordd/commands/shard"
	"coordd/internal/machine/state/leases"
	"coordd/ring"
)

// ReleaseEnded releases the attachments that ended leases of other groups still have in g.
// It is for a caller that cannot leave that to the group's Follower.
func ReleaseEnded(ctx context.Context, c shard.Cluster, g shard.Group) error {
	for cursor := int64(0); ; {
		page, err := view(ctx, g, leases.ForeignQuery(cursor))
		if err != nil {
			return err
		}
		if page.IsError() {
			return errors.New(page.Str)
		}
		next, foreign := leases.ParseForeign(page)
		ids, err := selectEnded(ctx, c, foreign)
		if err != nil {
			return err
		}
		for batch := range slices.Chunk(ids, leases.BatchSize) {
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
			if leases.HasEnded(owners[i]) {
				ended = append(ended, id)
			}
		}
	}
	return ended, nil
}
