package membership

import (
	"context"
	"fmt"

	"coordd/internal/wait"
)

// checkGroups returns the error of the first group that fails check. groups begins with the meta
// group, whose failure spares asking the rest. Those are checked concurrently, because a round trip
// for each in turn can exceed the caller's timeout.
func checkGroups(groups []uint32, check func(group uint32) error) error {
	if err := check(groups[0]); err != nil {
		return err
	}
	_, err := wait.All(groups[1:], check)
	return err
}

// confirmQuorums returns nil once the leader of each group has heard from a majority.
func (v *View) confirmQuorums(ctx context.Context, groups []uint32) error {
	return checkGroups(groups, func(group uint32) error {
		if v.Groups.ConfirmQuorum(ctx, group) != nil {
			return fmt.Errorf("group %d has no quorum", group)
		}
		return nil
	})
}
