package session

import (
	"math/bits"

	"coordd/commands"
	"coordd/commands/session/internal/routing"
)

// isFull reports whether the nodes of a group are above maxmemory.
func (c *Config) isFull(group int) bool {
	if c.GroupFull != nil && group != routing.NoGroup {
		return c.GroupFull(group)
	}
	return c.Full != nil && c.Full()
}

func (c *Config) shortage(group int) commands.Shortage {
	if c.Shortage == nil {
		return 0
	}
	return c.Shortage(group)
}

// logsShortages reports whether every node can apply commands.Request.Shortage.
func (c *Config) logsShortages() bool {
	return c.Shortage != nil && c.FeatureVersion() >= commands.ShortageFeatureVersion
}

// growthRefusal returns the error of a growing write to a group, or "" if it may run.
func (c *Config) growthRefusal(group int) string {
	switch {
	case c.isFull(group):
		return commands.ErrOOM.Str
	case c.shortage(group)&commands.DiskLow != 0:
		return commands.ErrDiskFull.Str
	}
	return ""
}

// evictionMayBlock reports whether eviction could delay a write or its memory check.
func (c *Config) evictionMayBlock() bool {
	e, ok := c.Evictor.(interface{ Stuck() bool })
	return ok && e.Stuck() || c.Evictor != nil && c.Evictor.Behind()
}

// size is how many bytes a command takes in a log entry.
func size(args []string) int {
	n := 1 + uvarintSize(len(args)) // the database comes first
	for _, a := range args {
		n += uvarintSize(len(a)) + len(a)
	}
	return n
}

func sizeOf(calls []call) (n int) {
	for i := range calls {
		n += size(calls[i].args)
	}
	return n
}

func uvarintSize(n int) int { return (bits.Len(uint(n)|1) + 6) / 7 }
