package session

import (
	"math/bits"

	"coordd/commands/core"
	"coordd/commands/errs"
)

// addsData reports whether a full node refuses a command.
func (n *Node) addsData(spec *core.Spec, args []string) bool {
	return n.Table.Grows(spec, args) && !n.Table.OnlyMoves(spec, args)
}

// growthRefusal returns the error of a growing write to a group, or "" if it may run.
func (n *Node) growthRefusal(group int) string {
	switch {
	case n.Memory.Full(group):
		return errs.OOM.Str
	case n.Memory.Shortage(group)&core.DiskLow != 0:
		return core.ErrDiskFull.Str
	}
	return ""
}

// size is how many bytes a command takes in a log entry.
func size(args []string) int {
	n := 1 + uvarintSize(len(args)) // the database comes first
	for _, a := range args {
		n += uvarintSize(len(a)) + len(a)
	}
	return n
}

func uvarintSize(n int) int { return (bits.Len(uint(n)|1) + 6) / 7 }
