package shared

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"coordd/commands/acl"
	"coordd/internal/logcmd"
	"coordd/raftfsm"
	"coordd/resp"
	"coordd/server/internal/shards"
)

const migrateInterval = 100 * time.Millisecond

// Propose commits acl.PutName or config.SetName, and waits until it is in effect.
func (s *State) Propose(args []string) resp.Reply {
	ctx, cancel := s.raft.RequestContext()
	defer cancel()
	reply, err := s.change(ctx, args)
	switch {
	case errors.Is(err, raftfsm.ErrUnavailable):
		return s.raft.NoLeader()
	case errors.Is(err, raftfsm.ErrTooLarge): // such as the rules of a user, which grow with each ACL SETUSER
		return resp.Error("ERR " + err.Error())
	case err != nil:
		return resp.Error("UNKNOWN the outcome is not known: the leader was lost, or too slow, while committing it; it was applied once or not at all")
	}
	return reply
}

func (s *State) change(ctx context.Context, args []string) (resp.Reply, error) {
	if err := s.Confirm(ctx, shards.Registry); err != nil { // a restarted node may not know of the migration yet
		return resp.Reply{}, err
	}
	if !s.usesRegistry() {
		reply, err := s.raft.Do(ctx, shards.First, args...)
		if err == nil && !reply.IsError() {
			_ = s.Sync(ctx) // the command is committed even if this wait fails
			if args[0] == acl.PutName {
				s.syncPeers(true)
			}
		}
		if reply.Str != SealedError {
			return reply, err
		}
	}
	if s.Migrate(ctx) != nil {
		return resp.Reply{}, raftfsm.ErrUnavailable // the change itself was not made
	}
	if args[0] == acl.PutName {
		return s.changeUsers(ctx, args[1], args[2:])
	}
	return resp.OK, s.changeSettings(ctx, args[1:])
}

// changeUsers is acl.PutName in the registry.
func (s *State) changeUsers(ctx context.Context, index string, pairs []string) (resp.Reply, error) {
	version, _ := strconv.ParseUint(index, 10, 64) // formatted by package acl
	set, remove := map[string]string{}, []string{}
	for pair := range slices.Chunk(pairs, 2) {
		if name, rules := pair[0], pair[1]; rules == "" {
			remove = append(remove, name)
		} else {
			set[name] = rules
		}
	}
	if changed, err := s.tables.Users.Change(ctx, s.raft, version, set, remove); !changed {
		return resp.Int(0), err
	}
	s.syncPeers(true)
	return resp.Int(1), nil
}

// changeSettings is config.SetName in the registry.
func (s *State) changeSettings(ctx context.Context, pairs []string) (err error) {
	table, set := s.tables.Settings, map[string]string{}
	for pair := range slices.Chunk(pairs, 2) {
		set[pair[0]] = pair[1]
	}
	for changed := false; !changed; {
		if changed, err = table.Change(ctx, s.raft, table.Content().Version, set, nil); err != nil {
			return err
		}
	}
	s.syncPeers(false)
	return nil
}

// Migrate moves the users and settings to the registry, unless they are there. Groups 0
// and 1 must be at feature version 2.
func (s *State) Migrate(ctx context.Context) error {
	if s.tables.Exist() {
		return nil
	}
	if err := s.raft.ReadIndex(ctx, shards.Registry); err != nil || s.tables.Exist() {
		return err
	}
	reply, err := s.raft.Do(ctx, shards.First, logcmd.Seal)
	if err != nil {
		return err
	}
	if reply.IsError() {
		return errors.New(reply.Str)
	}
	settings, users := ParseSeal(reply)
	return s.tables.Create(ctx, s.raft, settings, users)
}

// RegistryValues returns the registry's latest users and settings, or nil before the migration.
func (s *State) RegistryValues() (map[string]string, error) {
	ctx, cancel := s.raft.RequestContext()
	defer cancel()
	if err := s.Sync(ctx); err != nil || !s.tables.Exist() {
		return nil, err
	}
	return s.tables.Encode(s.tables.Settings.Content(), s.tables.Users.Content()), nil
}
