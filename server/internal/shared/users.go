package shared

import (
	"context"
	"fmt"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/acl"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/server/internal/shards"
	"coordd/server/internal/textfile"
	"coordd/store"
)

// refreshTimeout bounds how long a failing login waits for ACL changes from other nodes.
const refreshTimeout = time.Second

func (s *State) aclConfig() acl.Config {
	cfg := s.cfg.ACL
	cfg.Decide, cfg.Refresh, cfg.Changed, cfg.Load, cfg.Save = s.Propose, s.refresh, s.showPassword, s.loadUsers, s.saveUsers
	cfg.Password, cfg.Now = s.cfg.Settings.Requirepass, time.Now
	cfg.AllChannels = func() bool { return s.cfg.Live.Get("acl-pubsub-default") == "allchannels" }
	cfg.LogLength = func() int { return int(s.cfg.Live.Int("acllog-max-len")) }
	return cfg
}

// refresh waits until this node has applied all committed ACL changes.
func (s *State) refresh() {
	ctx, cancel := context.WithTimeout(context.Background(), min(refreshTimeout, s.cfg.Settings.RequestTimeout))
	defer cancel()
	_ = s.Sync(ctx) // without a leader, use the local state
}

// Reauthorize checks a command against the latest ACLs.
func (s *State) Reauthorize(c *commands.Client, args []string) (refusal resp.Reply) {
	ctx, cancel := s.raft.RequestContext()
	defer cancel()
	if err := s.Confirm(ctx, shards.Registry); err != nil {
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

// rememberDefaultUser has the cluster keep this node's password, once for each start, so that nodes with
// different passwords do not take turns.
func (s *State) rememberDefaultUser(ctx context.Context) {
	if s.Users.UsesRememberedDefault() {
		s.cfg.Log.Warn("this node has no requirepass or aclfile, so it requires the password of the nodes that have; " +
			`to remove the password, run CONFIG SET requirepass ""`)
	}
	for running := s.cfg.Settings.Requirepass != "" || s.cfg.Settings.ACLFile != "" || len(s.cfg.Settings.Users) > 0; running; {
		running = (s.raft.FeatureVersion() < store.FeatureV5 || !s.Users.RememberDefault()) && wait.Sleep(ctx, migrateInterval)
	}
}

// ForgetPasswordIfAlone lets a cluster of one node, without stored users, drop its password with the setting.
func (s *State) ForgetPasswordIfAlone() {
	alone := slices.Equal(s.nodeIDs(), []string{s.raft.ID()})
	if alone && s.Users.UsesRememberedDefault() && !s.Users.AreStored() {
		s.Users.ForgetDefault()
	}
}

// WarnAboutUsers logs passwords that do not protect the node. The users must have
// been loaded.
func (s *State) WarnAboutUsers() {
	conf, open := s.cfg.Settings, s.Users.Open()
	ignored := conf.Requirepass != "" && !s.Users.IsDefaultPassword(conf.Requirepass)
	stored := s.Users.AreStored()
	switch {
	case ignored && stored:
		s.cfg.Log.Warn("requirepass has no effect: the users stored in the cluster take precedence; use CONFIG SET requirepass", "password_required", !open)
	case len(conf.Users) > 0 && stored:
		s.cfg.Log.Warn("user directives have no effect: the users stored in the cluster take precedence; use ACL SETUSER", "password_required", !open)
	case ignored && len(conf.Users) > 0:
		s.cfg.Log.Warn("requirepass has no effect: the 'user default' directive takes precedence; set the password there", "password_required", !open)
	case ignored:
		s.cfg.Log.Warn("requirepass has no effect: aclfile takes precedence; set the password in a 'user default' line there", "file", conf.ACLFile, "password_required", !open)
	case conf.ACLFile != "" && open && stored:
		s.cfg.Log.Warn("clients need no password: the users stored in the cluster take precedence over aclfile; give 'user default' a password there and run ACL LOAD", "file", conf.ACLFile)
	case conf.ACLFile != "" && open:
		s.cfg.Log.Warn("clients need no password: aclfile has no 'user default' line that sets one or turns that user off", "file", conf.ACLFile)
	}
}
