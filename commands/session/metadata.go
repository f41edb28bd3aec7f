package session

import (
	"slices"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/commands/trait"
)

// withMetadata returns calls as the log takes them (commands.Request). It does not modify them.
//
// The state of memory and disk goes with every write, because only apply knows what a script
// writes, and whether a lock is new.
func (x *executor) withMetadata(g shard.Group, group int, calls []call) []call {
	short := x.node.Memory.Shortage(group)
	full := short&commands.DiskLow != 0 || x.isFullFor(group, calls)
	if short != 0 && !x.node.Memory.LogsShortages() {
		short = 0
	}
	out := calls
	for i := range calls {
		c := &calls[i]
		args := c.once.wrap(*c)
		if x.state.Told() {
			args = x.withAuthor(c, args)
		}
		if x.state.NoTouch || x.runsOthers(*c) {
			args = x.node.Evictor.Annotate(g.Engine(), x.state.DB, x.state.NoTouch, args)
		}
		if (full || short != 0) && c.writes() {
			args = commands.Request{Shortage: short, Full: full, Command: args}.Encode()
		}
		if len(args) != len(c.args) {
			if &out[0] == &calls[0] {
				out = slices.Clone(calls)
			}
			out[i].args = args
		}
	}
	return out
}

// isFullFor is Memory.Full, but spares calls with a renewal its wait for the local replica.
func (x *executor) isFullFor(group int, calls []call) bool {
	renews := func(c call) bool {
		spec, _ := x.node.Table.Resolve(commands.DecodeRequest(c.args).Inner)
		return spec != nil && spec.Is(trait.Renews)
	}
	return x.node.Evictor.Stuck() && slices.ContainsFunc(calls, renews) || x.node.Memory.Full(group)
}

// withAuthor tags the writes of a client that receives pushes, so that those which it causes
// follow its reply. A script that reports what it reads is tagged even if it does not write.
func (x *executor) withAuthor(c *call, args []string) []string {
	if x.state.Told() && (c.writes() || c.script > 0 && x.reads.Scripts() != nil) {
		return commands.By(x.client.Author(c.number), args)
	}
	return args
}

// runsOthers reports whether a call is a script, or an internal command such as a transaction.
func (x *executor) runsOthers(c call) bool {
	return c.spec.Flags&commands.Internal != 0 || x.node.Table.RunsProgram(c.spec, c.args)
}

// encodeWithOrigin is encode for the log. It marks scripts, so that this node reports their
// calls when it applies them.
func (x *executor) encodeWithOrigin(g shard.Group, calls []call) [][]byte {
	cmds := encode(x.state.DB, calls)
	if origin := x.origin(g); origin != "" {
		commands.MarkScripts(cmds, origin)
	}
	return cmds
}

// origin returns the name under which this node reports the calls of its scripts in a group, or "".
func (x *executor) origin(g shard.Group) string {
	origin, e := x.node.Observer.Origin(), g.Engine()
	switch {
	case origin == "" || e != nil && e.FeatureVersion() == 1:
		return ""
	case e == nil && x.node.Observer.Monitor() != nil:
		return shard.RelayPrefix + origin
	}
	return origin
}

// encode puts calls into one new buffer, which the log keeps.
func encode(db int, calls []call) [][]byte {
	buf := make([]byte, 0, sizeOf(calls))
	cmds := make([][]byte, len(calls))
	for i := range calls {
		from := len(buf)
		buf = commands.EncodeCommand(buf, db, calls[i].args)
		cmds[i] = buf[from:len(buf):len(buf)]
	}
	return cmds
}
