package block

import (
	"slices"

	"coordd/commands"
	"coordd/commands/trait"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

func probeCommand(args []string) []string { return append([]string{logcmd.Probe}, args...) }

func (b *Blocker) probe(tx *store.Tx, args []string) resp.Reply {
	found, wrongType := false, false
	for _, q := range queuesOf(b.table(), tx.DB(), args[1:]) {
		if !tx.Serves(q.key) {
			return commands.WrongGroup()
		}
		if tx.Held(q.key) {
			return commands.Held(q.key)
		}
		found = found || holds(tx, q) > 0
		wrongType = wrongType || (q.class == listClass || q.class == zsetClass) && tx.Type(q.key) != store.NoneType
	}
	if found || canClaim(b.table(), tx, args[1:]) {
		return resp.Int(1)
	}
	if wrongType {
		return resp.Int(-1)
	}
	return resp.Int(0)
}

// keyState is what a blocked client would find at its keys.
type keyState uint8

const (
	keyEmpty keyState = iota
	keyReady
	keyWrongType
	keyHeld    // by a transaction across groups
	keyUnknown // the group is down, or does not serve it
)

// probeKeys runs coordd.probe for a write. An XREAD runs itself, and has its reply with keyReady.
func (c *client) probeKeys(g *group, args []string) (keyState, resp.Reply) {
	if c.writes() {
		args = probeCommand(args)
	}
	reply, err := g.query(c.DB, args)
	switch _, held := commands.HeldName(reply); {
	case held:
		return keyHeld, reply
	case err != nil || commands.IsWrongGroup(reply):
		return keyUnknown, reply
	case reply.IsError() || isNothing(reply):
	case !c.writes() || reply.Int > 0:
		return keyReady, reply
	case reply.Int < 0:
		return keyWrongType, reply
	}
	return keyEmpty, reply
}

// splitByKey returns a form of a command for each key that it waits on.
func splitByKey(spec *commands.Spec, wrapped []string) (parts [][]string) {
	if spec.Is(trait.MovesElement) {
		return [][]string{wrapped}
	}
	args := commands.DecodeRequest(wrapped).Leased
	keys := slices.Collect(spec.Keys.In(args))
	head := slices.Clone(wrapped[:len(wrapped)-len(args)+keys[0]])
	tail := args[keys[0]+len(keys):]
	if spec.Is(trait.CountsKeys) {
		head[len(head)-1] = "1"
	}
	for _, at := range keys {
		if spec.Is(trait.ReadsStreams) {
			tail = []string{args[at+len(keys)]}
		}
		parts = append(parts, slices.Concat(head, args[at:at+1], tail))
	}
	return parts
}
