package node

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"coordd/commands"
	"coordd/commands/acl"
	"coordd/raftfsm"
	"coordd/resp"
	"coordd/server/internal/shared"
)

// proposeShared commits acl.PutName or config.SetName, and waits until it is in effect.
func (n *Node) proposeShared(args []string) resp.Reply {
	ctx, cancel := n.requestContext()
	defer cancel()
	reply, err := n.changeShared(ctx, args)
	switch {
	case errors.Is(err, raftfsm.ErrUnavailable):
		return n.noLeader()
	case errors.Is(err, raftfsm.ErrTooLarge): // such as the rules of a user, which grow with each ACL SETUSER
		return resp.Error("ERR " + err.Error())
	case err != nil:
		return resp.Error("UNKNOWN the outcome is not known: the leader was lost, or too slow, while committing it; it was applied once or not at all")
	}
	return reply
}

func (n *Node) changeShared(ctx context.Context, args []string) (resp.Reply, error) {
	if err := n.confirmUsers(ctx, raftfsm.MetaGroup); err != nil { // a restarted node may not know of the migration yet
		return resp.Reply{}, err
	}
	if !n.usesRegistry() {
		reply, err := n.proposeInFirstGroup(ctx, args...)
		if err == nil && !reply.IsError() {
			_ = n.syncSettings(ctx) // the command is committed even if this wait fails
		}
		if reply.Str != shared.SealedError {
			return reply, err
		}
	}
	if n.migrateShared(ctx) != nil {
		return resp.Reply{}, raftfsm.ErrUnavailable // the change itself was not made
	}
	if args[0] == acl.PutName {
		return n.changeUsers(ctx, args[1], args[2:])
	}
	return resp.OK, n.changeSettings(ctx, args[1:])
}

func (n *Node) proposeInFirstGroup(ctx context.Context, args ...string) (resp.Reply, error) {
	replies, err := n.raft.Route(firstGroup).Propose(ctx, [][]byte{commands.EncodeCommand(nil, 0, args)})
	if err != nil {
		return resp.Reply{}, err
	}
	reply, _, err := resp.Parse(replies[0])
	return reply, err
}

// changeUsers is acl.PutName in the registry.
func (n *Node) changeUsers(ctx context.Context, index string, pairs []string) (resp.Reply, error) {
	version, _ := strconv.ParseUint(index, 10, 64) // formatted by package acl
	set, remove := map[string]string{}, []string{}
	for pair := range slices.Chunk(pairs, 2) {
		if name, rules := pair[0], pair[1]; rules == "" {
			remove = append(remove, name)
		} else {
			set[name] = rules
		}
	}
	if changed, err := n.shared.Users.Change(ctx, n.raft, version, set, remove); !changed {
		return resp.Int(0), err
	}
	n.syncPeers()
	return resp.Int(1), nil
}

// changeSettings is config.SetName in the registry.
func (n *Node) changeSettings(ctx context.Context, pairs []string) (err error) {
	table, set := n.shared.Settings, map[string]string{}
	for pair := range slices.Chunk(pairs, 2) {
		set[pair[0]] = pair[1]
	}
	for changed := false; !changed; {
		if changed, err = table.Change(ctx, n.raft, table.Content().Version, set, nil); err != nil {
			return err
		}
	}
	n.syncPeers()
	return nil
}
