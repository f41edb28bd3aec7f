package session

import (
	"slices"
	"strings"

	"coordd/commands"
	"coordd/resp"
)

// inMemory refuses what may make memory grow while it is short. A transaction
// may not even be queued then, since a queue takes memory too; it may be ended.
func inMemory(s *Session, spec *commands.Spec, args []string) string {
	if s.cfg.Full == nil && s.cfg.GroupFull == nil || !s.mayGrow(spec, args) || !s.isFull(s.growingGroup(spec, args)) {
		return ""
	}
	if spec.Name == "lease|do" && !s.tx.open && s.logsShortages() {
		return "" // a registration counts against the coordination reserve
	}
	return commands.ErrOOM.Str
}

// maxUncheckedBytes is the largest script call or message that is logged while disk space is
// low. They need not add data, but would take the space for snapshots through the log.
const maxUncheckedBytes = 4 << 10

// withinReserves refuses what a Shortage rules out, as far as that is known before apply.
func withinReserves(s *Session, spec *commands.Spec, args []string) string {
	if s.shortage(noGroup) == 0 {
		return ""
	}
	short := s.shortage(s.growingGroup(spec, args))
	grows := func(q queued) bool { return s.cfg.Table.Grows(q.spec, q.args) }
	switch {
	case short&commands.DiskLow != 0 && (grows(queued{spec: spec, args: args}) || spec.Name == "exec" && slices.ContainsFunc(s.tx.queue, grows)):
		return commands.ErrDiskFull.Str
	case short&commands.DiskLow != 0 && spec.Flags&commands.Write != 0 && size(args) > maxUncheckedBytes &&
		(spec.Flags&commands.PubSub != 0 || spec.Name == "script|load" || s.cfg.Table.RunsProgram(spec, args)):
		return commands.ErrDiskFull.Str
	case strings.HasSuffix(spec.Name, "subscribe") && !strings.HasSuffix(spec.Name, "unsubscribe") &&
		(s.state.Subscribed() || size(args) > maxUncheckedBytes):
		return short.RefuseNewState().Str // maxclients bounds the first, small subscriptions of connections
	}
	return ""
}

// growthRefusal returns the error of a growing write to a group, or "" if it may run.
func (s *Session) growthRefusal(group int) string {
	switch {
	case s.isFull(group):
		return commands.ErrOOM.Str
	case s.shortage(group)&commands.DiskLow != 0:
		return commands.ErrDiskFull.Str
	}
	return ""
}

func (s *Session) shortage(group int) commands.Shortage {
	if s.cfg.Shortage == nil {
		return 0
	}
	return s.cfg.Shortage(group)
}

// logsShortages reports whether every node can apply commands.WhenShort.
func (s *Session) logsShortages() bool {
	return s.cfg.Shortage != nil && s.cfg.FeatureVersion() >= commands.ShortageFeatureVersion
}

func (s *Session) isFull(group int) bool {
	if s.cfg.GroupFull != nil && group != noGroup {
		return s.cfg.GroupFull(group)
	}
	return s.cfg.Full != nil && s.cfg.Full()
}

// growingGroup returns the group of a command's first key, or noGroup.
func (s *Session) growingGroup(spec *commands.Spec, args []string) int {
	if s.layout.sole || s.cfg.GroupFull == nil && s.cfg.Shortage == nil {
		return s.layout.first
	}
	if spec.Keys.First > 0 && spec.Keys.First < len(args) {
		return s.owner(args[spec.Keys.First])
	}
	for i := range spec.Keys.In(args) {
		return s.owner(args[i])
	}
	if spec.Name == "exec" {
		for _, q := range s.tx.queue {
			if group := s.growingGroup(q.spec, q.args); group != noGroup {
				return group
			}
		}
	}
	return noGroup
}

// endsTransaction are the commands that make a transaction no longer.
var endsTransaction = map[string]bool{"exec": true, "discard": true, "quit": true, "reset": true}

func (s *Session) mayGrow(spec *commands.Spec, args []string) bool {
	if !s.tx.open {
		return s.cfg.Table.Grows(spec, args)
	}
	if spec.Name != "exec" {
		return !endsTransaction[spec.Name]
	}
	for _, q := range s.tx.queue {
		if s.cfg.Table.Grows(q.spec, q.args) {
			return true
		}
	}
	return false
}

// withVerdict are calls as the log should have them: while memory is short each
// bears that word, for scripts, of which nobody knows before what they will do.
func (s *Session) withVerdict(group int, calls []call) []call {
	short := s.shortage(group)
	full := short&commands.DiskLow != 0 || s.isFull(group)
	if short != 0 && !s.logsShortages() {
		short = 0
	}
	if !full && short == 0 {
		return calls
	}
	out := make([]call, len(calls))
	for i, c := range calls {
		out[i] = c
		if c.spec.Flags&commands.Write == 0 {
			continue
		}
		if full {
			out[i].args = commands.WhenFull(out[i].args)
		}
		if short != 0 {
			out[i].args = commands.WhenShort(short, out[i].args)
		}
	}
	return out
}

// withoutWaiting runs a LOCK or RESERVE that would block as a single attempt, if the group can
// take no new coordination state. The attempt then either renews a lock or fails.
func (s *Session) withoutWaiting(group int, waiting *commands.Spec, args []string) (reply resp.Reply, ran bool, err error) {
	short := s.shortage(group)
	if !short.RefuseNewState().IsError() || waiting.Name != "lock" && waiting.Name != "reserve" || !s.logsShortages() {
		return reply, false, nil
	}
	s.order.Release()
	cmd := commands.EncodeCommand(nil, s.state.DB, commands.WhenShort(short, args))
	replies, err := s.cfg.Cluster.Group(group).Propose(s.requestContext(), [][]byte{cmd})
	if err == nil {
		reply, _, err = resp.Parse(replies[0])
	}
	return reply, true, err
}
