package session

import (
	"coordd/commands"
	"coordd/resp"
)

// orderedPushes is how many pushes after startup or after a blocking command wait for
// blocking commands that arrived before them. The wait costs system calls, which a
// workload that never blocks soon stops paying.
const orderedPushes = 10_000

// startsBlocking reports whether a pipeline begins with a command that waits for data.
// One further back is not ordered: it would hold up other connections until the
// commands ahead of it have committed.
func (s *Session) startsBlocking(cmds []resp.Command) bool {
	if len(cmds) == 0 || s.tx.open || s.order.anonymous || dataRoleOf(cmds[0].Args[0]) != mayBlock {
		return false
	}
	if spec, _ := s.cfg.Table.Resolve(cmds[0].Args); spec == nil || !s.blocks(spec, cmds[0].Args) {
		return false
	}
	s.h.pushes.Store(0)
	return true
}

// isOrderedPush reports whether a command must not overtake a blocking command.
func (s *Session) isOrderedPush(name string) bool {
	return s.mayBeOrderedPush(name) && s.h.pushes.Add(1) <= orderedPushes
}

// mayBeOrderedPush is isOrderedPush without counting the command.
func (s *Session) mayBeOrderedPush(name string) bool {
	return s.h.pushes.Load() < orderedPushes && dataRoleOf(name) == mayWake
}

// dataRole is how a command relates to blocked clients.
type dataRole uint8

const (
	mayBlock dataRole = iota + 1
	mayWake
)

// dataRoleOf classifies a command by name, ahead of the table lookup. Scripts are
// ordered anyway, since they may publish.
func dataRoleOf(name string) dataRole {
	var lower [len("georadiusbymember")]byte
	if len(name) < len("zadd") || len(name) > len(lower) {
		return 0
	}
	for i := range len(name) {
		lower[i] = name[i] | ('a' - 'A')
	}
	switch string(lower[:len(name)]) {
	case "blpop", "brpop", "blmpop", "blmove", "brpoplpush", "bzpopmin", "bzpopmax", "bzmpop", "xread", "xreadgroup", "reserve":
		return mayBlock
	case "lpush", "rpush", "lmove", "rpoplpush", "nack", "sort", "xadd",
		"zadd", "zincrby", "zunionstore", "zinterstore", "zdiffstore", "zrangestore",
		"geoadd", "geosearchstore", "georadius", "georadiusbymember",
		"rename", "renamenx", "move", "copy", "swapdb", "restore":
		return mayWake
	}
	return 0
}

// notifyingBlocker is a Blocker that reports when a command has its position in the log.
type notifyingBlocker interface {
	BlockNotify(c *commands.Client, group, db int, spec *commands.Spec, args []string, gone func() <-chan struct{}, again, queued func()) (resp.Reply, error)
	// Flush puts the blocking reads that have begun ahead of later proposals.
	Flush()
}

// blockInTurn runs a blocking command, and lets other connections continue once it is queued.
func (s *Session) blockInTurn(group int, spec *commands.Spec, args []string, gone func() <-chan struct{}, again func()) (resp.Reply, error) {
	if b, ok := s.cfg.Blocker.(notifyingBlocker); ok {
		return b.BlockNotify(s.client, group, s.state.DB, spec, args, gone, again, s.order.Release)
	}
	s.order.Release()
	return s.cfg.Blocker.Block(s.client, group, s.state.DB, spec, args, gone, again)
}
