package node

import (
	"context"
	"fmt"
	"time"

	"coordd/commands"
	"coordd/commands/acl"
	"coordd/raftfsm"
	"coordd/resp"
	"coordd/server/internal/settings"
	"coordd/server/internal/textfile"
)

// refreshTimeout bounds how long a failing login waits for ACL changes from other nodes.
const refreshTimeout = time.Second

func (n *Node) aclConfig() acl.Config {
	return acl.Config{
		Table:       func() *commands.Table { return n.table },
		Clients:     n.clients.All,
		Find:        n.clients.Find,
		Topics:      func(c *commands.Client) (channels, patterns []string) { return n.hub.Topics(c) },
		Reconsider:  func(c *commands.Client) (commands.Denial, bool) { return n.blocker.Reconsider(c) },
		Decide:      n.proposeShared,
		Refresh:     n.refresh,
		Changed:     n.showPassword,
		Origin:      n.runID,
		Password:    n.settings.Requirepass,
		AllChannels: func() bool { return n.live.Get("acl-pubsub-default") == "allchannels" },
		LogLength:   func() int { return int(n.live.Int("acllog-max-len")) },
		Load:        n.loadUsers,
		Save:        n.saveUsers,
		Now:         time.Now,
	}
}

// refresh waits until this node has applied all committed ACL changes.
func (n *Node) refresh() {
	ctx, cancel := context.WithTimeout(context.Background(), min(refreshTimeout, n.settings.RequestTimeout))
	defer cancel()
	_ = n.syncSettings(ctx) // without a leader, use the local state
}

// reauthorize checks a command against the latest ACLs.
func (n *Node) reauthorize(c *commands.Client, args []string) (refusal resp.Reply) {
	ctx, cancel := n.requestContext()
	defer cancel()
	if err := n.confirmUsers(ctx, raftfsm.MetaGroup); err != nil {
		return n.noLeader()
	}
	return n.users.Still(c, args)
}

// showPassword makes CONFIG GET show whether a password is set. Only its hash is stored.
func (n *Node) showPassword() {
	shown := "(redacted)"
	if n.users.Passwordless() {
		shown = ""
	}
	n.live.Reflect("requirepass", shown)
}

// declareUsers applies the user directives of the configuration.
func (n *Node) declareUsers() error {
	if err := n.users.Declare(n.settings.Users); err != nil {
		return settings.Invalidf("%w", err)
	}
	return nil
}

// loadUsers reads the aclfile.
func (n *Node) loadUsers() (name, content string, err error) {
	if name = n.settings.ACLFile; name == "" {
		return "", "", acl.ErrNoFile
	}
	text, err := textfile.Read(name)
	if err != nil {
		return "", "", fmt.Errorf("aclfile: %w", err)
	}
	return name, string(text), nil
}

// saveUsers replaces the aclfile.
func (n *Node) saveUsers(content string) error {
	if n.settings.ACLFile == "" {
		return acl.ErrNoFile
	}
	return textfile.Replace(n.settings.ACLFile, content)
}

// warnAboutUsers logs passwords that do not protect the node. The users must have
// been loaded.
func (n *Node) warnAboutUsers() {
	s, open := n.settings, n.users.Open()
	ignored := s.Requirepass != "" && !n.users.IsDefaultPassword(s.Requirepass)
	stored := n.users.Index() > 0
	switch {
	case ignored && stored:
		n.log.Warn("requirepass has no effect: the users stored in the cluster take precedence; use CONFIG SET requirepass", "password_required", !open)
	case len(s.Users) > 0 && stored:
		n.log.Warn("user directives have no effect: the users stored in the cluster take precedence; use ACL SETUSER", "password_required", !open)
	case ignored && len(s.Users) > 0:
		n.log.Warn("requirepass has no effect: the 'user default' directive takes precedence; set the password there", "password_required", !open)
	case ignored:
		n.log.Warn("requirepass has no effect: aclfile takes precedence; set the password in a 'user default' line there", "file", s.ACLFile, "password_required", !open)
	case s.ACLFile != "" && open && stored:
		n.log.Warn("clients need no password: the users stored in the cluster take precedence over aclfile; give 'user default' a password there and run ACL LOAD", "file", s.ACLFile)
	case s.ACLFile != "" && open:
		n.log.Warn("clients need no password: aclfile has no 'user default' line that sets one or turns that user off", "file", s.ACLFile)
	}
}
