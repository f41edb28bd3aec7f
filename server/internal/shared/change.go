package shared

import (
	"context"
	"errors"
	"time"

	"coordd/commands/state/decided"
	"coordd/frontend/acl"
	"coordd/internal/logcmd"
	"coordd/raftfsm"
	"coordd/resp"
	"coordd/server/internal/shards"
)

const migrateInterval = 100 * time.Millisecond

// Propose commits acl.PutName or logcmd.ConfigSet, and waits until it is in effect.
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
		if reply.Str != decided.SealedError {
			return reply, err
		}
	}
	if s.Migrate(ctx) != nil {
		return resp.Reply{}, raftfsm.ErrUnavailable // the change itself was not made
	}
	if args[0] == acl.PutName {
		return s.changeUsers(ctx, args)
	}
	return resp.OK, s.changeSettings(ctx, args)
}

// changeUsers is acl.PutName in the registry.
func (s *State) changeUsers(ctx context.Context, args []string) (resp.Reply, error) {
	change, _ := decided.ParseUsersChange(args) // encoded by package acl
	rules := map[string]string{}
	for _, user := range change.Rules {
		rules[user.Name] = user.Value
	}
	set, remove := splitRules(rules)
	if changed, err := s.tables.Users.Change(ctx, s.raft, change.Index(), set, remove); !changed {
		return decided.ChangedReply(false), err
	}
	s.syncPeers(true)
	return decided.ChangedReply(true), nil
}

// splitRules separates the users to delete, whose rules are "".
func splitRules(rules map[string]string) (set map[string]string, remove []string) {
	set = map[string]string{}
	for name, text := range rules {
		if text == "" {
			remove = append(remove, name)
		} else {
			set[name] = text
		}
	}
	return set, remove
}

// changeSettings is logcmd.ConfigSet in the registry.
func (s *State) changeSettings(ctx context.Context, args []string) (err error) {
	table, set := s.tables.Settings, map[string]string{}
	values, _ := decided.ParseSettingsChange(args) // encoded by package config
	for _, setting := range values {
		set[setting.Name] = setting.Value
	}
	for changed := false; !changed; {
		if changed, err = table.Change(ctx, s.raft, table.Content().Version, set, nil); err != nil {
			return err
		}
	}
	s.syncPeers(false)
	return nil
}

// Migrate moves the users and settings to the registry, unless they are there.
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
	settings, users := decided.ParseSeal(reply)
	return s.tables.Create(ctx, s.raft, Content{settings.Index, settings.Values}, Content{users.Index, users.Users})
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
