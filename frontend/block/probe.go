package block

import (
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	blockstate "coordd/commands/state/block"
	"coordd/commands/trait"
	"coordd/resp"
)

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
		args = blockstate.Probe(args)
	}
	reply, err := g.query(c.DB, args)
	switch _, held := commands.HeldName(reply); {
	case held:
		return keyHeld, reply
	case err != nil || commands.IsWrongGroup(reply):
		return keyUnknown, reply
	case reply.IsError() || blockstate.IsEmpty(reply):
	case !c.writes() || reply.Int == blockstate.ProbeReady:
		return keyReady, reply
	case reply.Int == blockstate.ProbeWrongType:
		return keyWrongType, reply
	}
	return keyEmpty, reply
}

// splitByKey returns a form of a command for each key that it waits on.
func splitByKey(spec *core.Spec, wrapped []string) (parts [][]string) {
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
