package main

import (
	"context"
	"fmt"
	"time"

	"coordd/commands"
	"coordd/commands/acl"
	"coordd/resp"
)

// recently is how old what this node knows of users may be when a client writes.
const recently = time.Second

// refreshWithin bounds how long a login that would be refused waits to hear of
// changes made on other nodes.
const refreshWithin = time.Second

func (srv *server) aclConfig() acl.Config {
	return acl.Config{
		Table:       func() *commands.Table { return srv.table },
		Clients:     srv.clients.All,
		Find:        srv.clients.Find,
		Topics:      func(c *commands.Client) (channels, patterns []string) { return srv.hub.Topics(c) },
		Reconsider:  func(c *commands.Client) (commands.Denial, bool) { return srv.blocker.Reconsider(c) },
		Decide:      srv.decide,
		Refresh:     srv.refresh,
		Changed:     srv.showPassword,
		Origin:      srv.runID,
		Password:    srv.settings.Requirepass,
		AllChannels: func() bool { return srv.live.Get("acl-pubsub-default") == "allchannels" },
		LogLength:   func() int { return int(srv.live.Int("acllog-max-len")) },
		Load:        srv.loadUsers,
		Save:        srv.saveUsers,
		Now:         time.Now,
	}
}

// adoptUsers takes over the users of the cluster. They are in the file before they
// count: a node that has asked for a password once does so after any crash. Users
// seldom change, so the entry may take the time of writing a file.
func (srv *server) adoptUsers(d acl.Decided) {
	if d.Index > srv.users.Index() {
		srv.known.save(d, srv.log)
	}
	srv.users.Adopt(d)
}

// refresh returns when this node has applied what had been decided before.
func (srv *server) refresh() {
	ctx, cancel := context.WithTimeout(context.Background(), min(refreshWithin, srv.settings.RequestTimeout))
	defer cancel()
	_, _ = srv.node.Group(firstGroup).ReadIndex(ctx) // without a leader, what is known has to do
}

// abreast returns when this node has applied what had been decided until a moment ago. Only
// one that was paused or cut off has to ask for that: others have (keepAbreast).
func (srv *server) abreast(ctx context.Context) error {
	if last := srv.asked.Load(); last != nil && time.Since(*last) < recently {
		return nil
	}
	return srv.catchUp(ctx)
}

// keepAbreast is done a few times in the time that counts as recently.
func (srv *server) keepAbreast() {
	ctx, cancel := context.WithTimeout(context.Background(), recently)
	defer cancel()
	_ = srv.catchUp(ctx) // without a leader, who writes asks again
}

func (srv *server) catchUp(ctx context.Context) error {
	now := time.Now()
	if _, err := srv.node.Group(firstGroup).ReadIndex(ctx); err != nil {
		return err
	}
	srv.asked.Store(&now)
	return nil
}

// still refuses a client that may not send its command any more.
func (srv *server) still(c *commands.Client, args []string) (refusal resp.Reply) {
	ctx, cancel := srv.within()
	defer cancel()
	if err := srv.abreast(ctx); err != nil {
		return srv.noLeader()
	}
	return srv.users.Still(c, args)
}

// showPassword lets CONFIG GET tell whether there is a password. Which, nobody
// knows: it is kept as a hash.
func (srv *server) showPassword() {
	shown := "(redacted)"
	if srv.users.Passwordless() {
		shown = ""
	}
	srv.live.Reflect("requirepass", shown)
}

// loadUsers reads the aclfile.
func (srv *server) loadUsers() (name, content string, err error) {
	if name = srv.settings.ACLFile; name == "" {
		return "", "", acl.ErrNoFile
	}
	text, err := readText(name)
	if err != nil {
		return "", "", fmt.Errorf("aclfile: %w", err)
	}
	return name, string(text), nil
}

// saveUsers replaces the aclfile.
func (srv *server) saveUsers(content string) error {
	if srv.settings.ACLFile == "" {
		return acl.ErrNoFile
	}
	return replaceFile(srv.settings.ACLFile, content)
}
