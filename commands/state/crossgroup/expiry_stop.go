package crossgroup

import (
	"strconv"

	"coordd/internal/logcmd"
	"coordd/resp"
)

// Each group stops expiry (store.ExpiryStop) when it grants a Claim with StopsExpiry, and so at its own time. All
// then move their stop to the latest of those times. The reply to Hold cannot say whether a group needs that, because
// replicas differ in their earliest deadline.

// MoveStop returns the step that moves a transaction's stop of expiry ahead to a wall time.
func MoveStop(id string, wall int64) []string {
	return []string{logcmd.TxnMoveStop, id, strconv.FormatInt(wall, 10)}
}

func (m applier) moveStop(args []string) resp.Reply {
	wall, _ := strconv.ParseInt(args[1], 10, 64)
	r := m.get(args[0])
	if r != nil && r.Phase == Holding && m.tx.ExpiryStop().Active() {
		m.tx.ExpiryStop().Move(wall)
		m.table.BeginEntry(m.tx) // which ends leases
	}
	return resp.OK
}

// AtStop returns a read that does not wait for the end of a stop. It sees the keys as they were then.
func AtStop(read []string) []string { return append([]string{logcmd.TxnAtStop}, read...) }

func (m applier) atStop(read []string) resp.Reply {
	m.tx.DeadlineCheck().OnlyToStop()
	return m.table.Run(m.tx, read)
}
