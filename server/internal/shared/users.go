package shared

import (
	"context"
	"fmt"
	"os"
	"time"

	"coordd/commands/core"
	"coordd/frontend/acl"
	"coordd/internal/textfile"
	"coordd/resp"
	"coordd/server/internal/shards"
)

// refreshTimeout bounds how long a failing login waits for ACL changes from other nodes.
const refreshTimeout = time.Second

// loginWait is how long a login waits for a node that is behind. The peers pass on newer users in a round trip.
const loginWait = 100 * time.Millisecond

func (s *State) aclConfig() acl.Config {
	cfg := s.cfg.ACL
	cfg.Decide, cfg.Refresh, cfg.Load, cfg.Save = s.Propose, s.refresh, s.loadUsers, s.saveUsers
	cfg.Changed = func() {
		s.showPassword()
		s.DefaultUser.changed.Notify()
	}
	cfg.Confirmed, cfg.Filed, cfg.OwnStored = s.Lease.Covers, s.Edits.filed, s.Edits.ownUsersStored
	cfg.AwaitConfirmed = func() { s.logins.await(s.cfg.Running, shards.Registry, loginWait) }
	cfg.Password, cfg.Now = s.cfg.Settings.Requirepass, time.Now
	cfg.AllChannels = func() bool { return s.cfg.Live.Get("acl-pubsub-default") == "allchannels" }
	cfg.LogLength = func() int { return int(s.cfg.Live.Int("acllog-max-len")) }
	if file, err := os.Stat(s.cfg.Settings.ACLFile); err == nil {
		cfg.RegularFile = file.Mode().IsRegular()
	}
	return cfg
}

// refresh waits until this node has applied all committed ACL changes.
func (s *State) refresh() {
	ctx, cancel := context.WithTimeout(context.Background(), min(refreshTimeout, s.cfg.Settings.RequestTimeout))
	defer cancel()
	_ = s.Sync(ctx) // without a leader, use the local state
}

// RefreshIfBehind waits for the latest users as a failing login does, unless they are confirmed.
func (s *State) RefreshIfBehind() {
	if !s.Lease.Held(shards.Registry) {
		s.refresh()
	}
}

// ConfirmRegistry is Confirm for a local command. It waits for at most request-timeout.
func (s *State) ConfirmRegistry() error {
	ctx, cancel := s.raft.RequestContext()
	defer cancel()
	return s.Confirm(ctx, shards.Registry)
}

// Reauthorize checks a command against the latest ACLs.
func (s *State) Reauthorize(c *core.Client, args []string) (refusal resp.Reply) {
	if s.ConfirmRegistry() != nil {
		return s.raft.NoLeader()
	}
	return s.Users.Still(c, args)
}

// showPassword makes CONFIG GET show whether a password is set. Only its hash is stored.
func (s *State) showPassword() {
	shown := "(redacted)"
	if s.Users.Passwordless() {
		shown = ""
	}
	s.cfg.Live.Reflect("requirepass", shown)
}

// loadUsers reads the aclfile.
func (s *State) loadUsers() (name, content string, err error) {
	if name = s.cfg.Settings.ACLFile; name == "" {
		return "", "", acl.ErrNoFile
	}
	text, err := textfile.Read(name)
	if err != nil {
		return "", "", fmt.Errorf("aclfile: %w", err)
	}
	return name, string(text), nil
}

// saveUsers replaces the aclfile.
func (s *State) saveUsers(content string) error {
	if s.cfg.Settings.ACLFile == "" {
		return acl.ErrNoFile
	}
	return textfile.Replace(s.cfg.Settings.ACLFile, content)
}
