package readindex

import (
	"cmp"
	"context"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/storage"
)

// AwaitLeases must return before a node starts raft. It waits out the leader leases that the
// previous process may have granted, under its own settings, and records lease for the next one.
func AwaitLeases(ctx context.Context, dir *storage.Dir, lease time.Duration) error {
	note := dir.Note("leader-lease")
	text, err := note.Read()
	if err != nil {
		return err
	}
	granted, err := time.ParseDuration(cmp.Or(text, "0"))
	if err != nil {
		return storage.Damaged(string(note), "it cannot be read: %v", err)
	}
	// The directory of an old release may lack the note, so the current setting counts too.
	if pause := max(granted, lease); pause > 0 && dir.File().Starts > 1 && !wait.Sleep(ctx, pause) {
		return ctx.Err()
	}
	if granted == lease {
		return nil
	}
	return note.Write(lease.String())
}
