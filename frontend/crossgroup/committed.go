package crossgroup

import (
	"cmp"
	"context"
	"slices"
	"time"

	"coordd/commands/core"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/frontend/shard"
	"coordd/internal/wait"
	"coordd/resp"
)

// maxCommittedPoll is the longest pause between two questions about a transaction that has committed.
const maxCommittedPoll = 50 * time.Millisecond

// AwaitCommitted returns once the transactions that any of some groups had committed before the call have run in all of
// them. It does not wait for those that only hold keys, and needs no log entry.
func AwaitCommitted(ctx context.Context, cluster shard.Cluster, groups core.GroupSet) error {
	askAll := func(query []string) ([]resp.Reply, error) {
		replies, errs := inParallel(slices.Collect(members(groups)), func(group int) (resp.Reply, error) {
			replies, err := cluster.Group(group).View(ctx, [][]byte{core.EncodeCommand(nil, 0, query)})
			if err != nil {
				return resp.Reply{}, err
			}
			return replies[0], nil
		})
		return replies, cmp.Or(errs...)
	}
	replies, err := askAll(crossgroupstate.CommittedQuery())
	var ids []string
	for _, reply := range replies {
		for _, id := range reply.Elems {
			ids = append(ids, id.Str)
		}
	}
	for pause := time.Millisecond; err == nil && len(ids) > 0; pause = min(2*pause, maxCommittedPoll) {
		replies, err = askAll(crossgroupstate.PendingQuery(ids))
		if !slices.ContainsFunc(replies, func(pending resp.Reply) bool { return pending.Int == 1 }) {
			break
		}
		if !wait.Sleep(ctx, pause) {
			return ErrHeld
		}
	}
	return err
}
