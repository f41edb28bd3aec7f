package changes

import (
	"context"
	"errors"
	"math"
	"time"

	"coordd/commands/core"
	changesstate "coordd/commands/state/changes"
	"coordd/internal/wait"
)

// A group without slots records nothing new, so a reader skips it while it is down. If it still
// has history that the reader needs, the record of the gain in another group holds the reader back.

// GroupState says whether a group has slots and, if not, how it is doing.
type GroupState int

// The states of a group.
const (
	HasSlots       GroupState = iota
	Idle                      // and serving
	IdleLeaderless            // perhaps only during an election
	IdleLost                  // most of its voters are down
)

// unknownRevision is the position in an idle group that was down when the cursor started.
const unknownRevision = math.MaxUint64

// errMissedGroup says that such a group may have had slots since. A client that has the cursor gets errCompacted.
var errMissedGroup = errors.New("changes: the cursor has no position in a group that got slots")

const downCheckInterval = 50 * time.Millisecond

// idleState reports whether the group of a position has no slots, and whether it is also down. A
// new cursor waits for an election: without a position in the group, it would become invalid if
// that got slots before the cursor's next use.
func (r *reader) idleState(part int) (idle, down bool) {
	if r.state == nil || r.watch.Pinned() {
		return false, false
	}
	s := r.state(part)
	return s != HasSlots, s == IdleLost || s == IdleLeaderless && len(r.cursor.Groups) > 0
}

// fetchUnlessDown is fetch, but gives up on an idle group as soon as that is known to be down.
func (r *reader) fetchUnlessDown(ctx context.Context, part int, confirmed *core.GroupSet) (p changesstate.Page, ok bool, err error) {
	idle, down := r.idleState(part)
	if down {
		return p, false, nil
	}
	attempt := ctx
	if idle {
		var giveUp context.CancelFunc
		attempt, giveUp = context.WithCancel(ctx)
		defer giveUp()
		go func() { // ends with the attempt
			for wait.Sleep(attempt, downCheckInterval) {
				if _, down := r.idleState(part); down {
					giveUp()
				}
			}
		}()
	}
	if p, err = r.fetch(attempt, part, r.query(r.found.Count == 0), confirmed); err != nil && attempt.Err() != nil && ctx.Err() == nil {
		return p, false, nil
	}
	return p, err == nil, err
}

// findUnknown returns the present position of each group that has returned since the cursor
// started without it. The cursor may take those positions once it has caught up with the owners
// of all slots, which shows that the groups have had none in between.
func (r *reader) findUnknown(ctx context.Context) (map[int]changesstate.Position, error) {
	found := map[int]changesstate.Position{}
	for part, at := range r.cursor.Groups {
		if at.Revision != unknownRevision || part >= r.parts() {
			continue
		}
		fresh := reader{cluster: r.cluster, state: r.state, request: r.request, name: r.name}
		switch p, ok, err := fresh.fetchUnlessDown(ctx, part, new(core.GroupSet)); {
		case err != nil:
			return nil, err
		case p.Slots > 0 || r.watch.Pinned():
			return nil, errMissedGroup
		case ok:
			found[part] = p.Position
		}
	}
	return found, nil
}
