package session

import (
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/routing"
	"coordd/frontend/shard"
)

// withMetadata appends the calls of ops as a group's log takes them (commands.Request).
//
// The state of memory and disk goes with every write, because only apply knows what a script
// writes, and whether a lock is new.
func (x *executor) withMetadata(logged [][]string, group int, ops []*op) [][]string {
	short := x.node.Memory.Shortage(group)
	full := short&core.DiskLow != 0 || x.isFullFor(group, ops)
	for _, o := range ops {
		args := x.withAuthor(o)
		if x.state.NoTouch || x.runsOthers(o) {
			args = x.node.Evictor.Annotate(x.router.Cluster.Group(group).Engine(), o.db, x.state.NoTouch, args)
		}
		short := short
		if o.route == acrossGroups {
			short |= x.headroomOf(o.groups)
		}
		if (full || short != 0) && o.writes() {
			args = commands.Request{Shortage: short, Full: full, Command: args}.Encode()
		}
		logged = append(logged, args)
	}
	return logged
}

// headroomOf returns HeadroomFull if one of the groups has used up its headroom.
func (x *executor) headroomOf(groups core.GroupSet) (short core.Shortage) {
	for ; groups != 0; groups &= groups - 1 {
		short |= x.node.Memory.Shortage(routing.Lowest(groups))
	}
	return short & core.HeadroomFull
}

// isFullFor is Memory.Full, but spares ops with a renewal its wait for the local replica.
func (x *executor) isFullFor(group int, ops []*op) bool {
	renews := func(o *op) bool {
		spec, _ := x.node.Table.Resolve(commands.DecodeRequest(o.call.args).Inner)
		return spec != nil && spec.Is(trait.Renews)
	}
	return x.node.Evictor.Stuck() && slices.ContainsFunc(ops, renews) || x.node.Memory.Full(group)
}

// withAuthor returns a call with its ONCE. It tags the writes of a client that receives pushes, so that those
// which it causes follow its reply. A script that reports what it reads is tagged even if it does not write.
func (x *executor) withAuthor(o *op) []string {
	args := o.call.args
	if o.once != nil && o.writes() {
		args = commands.Request{Once: o.once.Encode(), Command: args}.Encode()
	}
	if x.state.Told() && (o.writes() || o.call.script > 0 && x.reads.Active()) {
		return commands.By(x.client.Author(o.number), args)
	}
	return args
}

// runsOthers reports whether an op is a script, or has an internal command such as a transaction.
func (x *executor) runsOthers(o *op) bool {
	return o.call.script > 0 || o.call.spec.Flags&core.Internal != 0
}

// mayPublish reports whether an op may cause messages or keyspace events.
func (x *executor) mayPublish(o *op) bool {
	return o.writes() && (x.node.PubSub.EventsEnabled() || o.any(func(spec *core.Spec, args []string) bool {
		if spec.Is(trait.Fence | trait.LeaseDo) {
			spec, _ = x.node.Table.Resolve(commands.DecodeRequest(args).Inner)
		}
		return spec != nil && spec.Is(trait.MayPublish)
	}))
}

func (x *executor) beginMessages() *shard.MessageSteps { return x.messages.Begin(x.client.Author(0)) }

// encodeWithOrigin is encode for the log. It marks scripts, so that this node reports their
// calls when it applies them.
func (x *executor) encodeWithOrigin(g shard.Group, ops []*op, calls [][]string) [][]byte {
	cmds := encode(ops, calls)
	if origin := x.origin(g); origin != "" {
		commands.MarkScripts(cmds, origin)
	}
	return cmds
}

// origin returns the name under which this node reports the calls of its scripts in a group, or "".
func (x *executor) origin(g shard.Group) string {
	origin := x.node.Observer.Origin()
	if origin != "" && g.Engine() == nil && x.node.Observer.Monitor() != nil {
		return shard.RelayPrefix + origin
	}
	return origin
}

// encode puts a call for each op into one new buffer, which the log keeps.
func encode(ops []*op, calls [][]string) [][]byte {
	room := 0
	for _, args := range calls {
		room += size(args)
	}
	buf, cmds := make([]byte, 0, room), make([][]byte, len(calls))
	for i := range calls {
		from := len(buf)
		buf = core.EncodeCommand(buf, ops[i].db, calls[i])
		cmds[i] = buf[from:len(buf):len(buf)]
	}
	return cmds
}
