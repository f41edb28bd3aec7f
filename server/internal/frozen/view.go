// Package frozen provides immutable views of data groups for backups and exports. A view of
// a group on another node stays there, and is encoded there and fetched in chunks.
package frozen

import (
	"io"

	"coordd/commands"
	"coordd/internal/rdb"
	"coordd/ring"
	"coordd/server/internal/export"
	"coordd/store"
)

// Info describes a view.
type Info struct {
	Position   store.Position
	Keys       int
	Restricted bool         // the group's log records its slots
	Slots      ring.SlotSet // that it serves, if Restricted
}

// View is a group at one log entry.
type View interface {
	Info() Info
	// Write writes a part of an RDB file or, if part is nil, a store snapshot.
	Write(w io.Writer, part *export.Part) (rdb.Summary, error)
	// Release must be called once, after the last Write has returned.
	Release()
}

// Local is the View of a replica on this node.
type Local struct{ *store.Frozen }

// Take freezes a replica, without the copies of keys that are moving in or have moved out, and
// without the queues for held keys.
func Take(e *commands.Engine) Local {
	view := e.Freeze()
	view.DropMoving()
	view.DropTransactions()
	return Local{view}
}

// Info implements View.
func (l Local) Info() Info {
	info := Info{Position: l.Position(), Keys: l.KeyCount()}
	if served, restricted := l.View(ring.SlotOf).Slots().Served(); restricted {
		info.Restricted, info.Slots = true, *served
	}
	return info
}

// Write implements View.
func (l Local) Write(w io.Writer, part *export.Part) (rdb.Summary, error) {
	if part != nil {
		return part.Write(w, l.Frozen)
	}
	_, err := l.WriteTo(w)
	return rdb.Summary{}, err
}
