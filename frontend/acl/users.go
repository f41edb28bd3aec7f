package acl

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	aclstate "coordd/commands/state/acl"
	"coordd/commands/state/decided"
	"coordd/internal/defaultuser"
	"coordd/internal/logcmd"
	"coordd/resp"
)

// Config is what a node's Users need. All functions are called by many
// goroutines at once.
type Config struct {
	// Table returns the node's table of commands.
	Table func() *commands.Table
	// Clients returns the connections that are open now.
	Clients func() []*core.Client
	// Find returns the open connection of that number, or nil.
	Find func(id int64) *core.Client
	// Topics are what a client listens to: channels of both kinds, and patterns.
	Topics func(c *core.Client) (channels, patterns []string)
	// Reconsider ends the waiting of a client (BLPOP ...) whose present judge does
	// not permit it, and returns why.
	Reconsider func(c *core.Client) (why core.Denial, denied bool)
	// Decide has a command of Internal carried out by the cluster
	// and returns its reply once Adopt was given the outcome, or an error. It may
	// wait for a leader.
	Decide func(args []string) resp.Reply
	// Refresh returns when Adopt was given all that had been decided before the
	// call, or when that takes too long.
	Refresh func()
	// Confirmed reports whether Adopt was given every change that was acknowledged before a time.
	// A login is provisional until then. It must not wait. Nil means always.
	Confirmed func(at time.Time) bool
	// AwaitConfirmed is called before a login, and may wait briefly for that. It may be nil.
	AwaitConfirmed func()
	// CheckPassword returns why the default user must not be restricted (Users.Restricts), or nil. It is optional.
	CheckPassword func() error
	// Filed is told the rules in the file of users, after ACL SAVE has written or ACL LOAD has applied it. It may be nil.
	Filed func(rules map[string]string, saved bool)
	// OwnStored is called after the first change of users, which stores all that this node declares. It may be nil.
	OwnStored func()
	// Changed is called after users have changed, and must not wait.
	Changed func()
	// Origin names this start of this node; unique among all nodes.
	Origin string
	// Password is that of the user default as long as the cluster has decided
	// nothing about it, "" for none.
	Password string
	// AllChannels tells what a new user may listen to: everything or nothing
	// (acl-pubsub-default).
	AllChannels func() bool
	// LogLength is how many refusals ACL LOG keeps (acllog-max-len).
	LogLength func() int
	// Load reads the file of users, Save replaces it; ErrNoFile says that there is
	// none.
	Load func() (name, content string, err error)
	Save func(content string) error
	// RegularFile says that Load may be called at any time, which is not so for a pipe.
	RegularFile bool
	// Now is the node's clock.
	Now func() time.Time
}

// PutName is the log command that Config.Decide gets.
const PutName = logcmd.ACLPut

// Decided are all users that the cluster has stored, as of a log entry.
type Decided = decided.Users

// ErrNoFile is the answer of Config.Load and Save on a node without a file of users.
var ErrNoFile = errors.New("no file of users")

// Users are the users as a node knows them, and who of its clients is which. Safe
// for many goroutines.
type Users struct {
	cfg          Config
	commandIndex func() *aclstate.CommandIndex
	log          log

	settings defaultuser.Settings // set by Start and Declare

	open         atomic.Bool // clients are let in without a password
	passwordless atomic.Bool // the user default takes any password

	mu    sync.Mutex // guards all below; held while connections are told what they may do
	index uint64     // of the entry of the log that decided last
	users map[string]*aclstate.User

	cluster     defaultuser.Cluster
	provisional provisionalLogins
}

// New makes the users of a node that starts: there is none before Start.
func New(cfg Config) (*Users, error) {
	if cfg.Table == nil || cfg.Clients == nil || cfg.Find == nil || cfg.Topics == nil || cfg.Reconsider == nil || cfg.Decide == nil || cfg.Refresh == nil || cfg.Changed == nil ||
		cfg.Origin == "" || cfg.AllChannels == nil || cfg.LogLength == nil || cfg.Load == nil || cfg.Save == nil || cfg.Now == nil {
		return nil, errors.New("acl: a required field of Config is not set")
	}
	if cfg.Confirmed == nil {
		cfg.Confirmed = func(time.Time) bool { return true }
	}
	if cfg.AwaitConfirmed == nil {
		cfg.AwaitConfirmed = func() {}
	}
	if cfg.CheckPassword == nil {
		cfg.CheckPassword = func() error { return nil }
	}
	if cfg.Filed == nil {
		cfg.Filed = func(map[string]string, bool) {}
	}
	if cfg.OwnStored == nil {
		cfg.OwnStored = func() {}
	}
	u := &Users{cfg: cfg, provisional: provisionalLogins{confirmed: cfg.Confirmed}}
	u.commandIndex = sync.OnceValue(func() *aclstate.CommandIndex { return aclstate.NewCommandIndex(cfg.Table()) })
	return u, nil
}

// Start puts this node's own users in place, as long as nothing else is decided:
// those of its file, or the user default with the password of its settings. The
// table of commands must be there by then. An error tells what is wrong with the
// file.
func (u *Users) Start() error {
	u.settings = defaultuser.Settings{Users: map[string]string{}}
	if u.cfg.Password != "" {
		u.settings.PasswordHash = aclstate.HashPassword(u.cfg.Password)
	}
	file, content, err := u.cfg.Load()
	if err == nil {
		loaded, wrong := u.parseFile(file, content)
		if wrong != "" {
			return errors.New(strings.TrimSpace(wrong))
		}
		u.settings.Users, u.settings.HasACLFile = loaded, true
	} else if err != ErrNoFile {
		return err
	}
	u.Adopt(Decided{})
	return nil
}

// parser returns the parser for rules that a client or a file supplies.
func (u *Users) parser() aclstate.Parser {
	return aclstate.Parser{Index: u.commandIndex(), AllChannels: u.cfg.AllChannels()}
}

// Adopt puts what the cluster has decided in place, whole, and has every
// connection follow: from its next command on it is judged by the new rules; it
// ends if its user is no more, or if it listens to what it may not hear any more.
// What was decided before that which was given last changes nothing: a node that
// starts may know more than the part of the log that it reads first.
func (u *Users) Adopt(d Decided) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if d.Index < u.index {
		return
	}
	u.index, u.cluster.Users = d.Index, maps.Clone(d.Users)
	u.update()
}

// rules returns the rules in effect, by user, and whether those are the cluster's users; mu is held.
func (u *Users) rules() (rules map[string]string, stored bool) {
	rules = u.cluster.StoredUsers()
	stored = len(rules) > 0
	if !stored {
		rules = maps.Clone(u.settings.Users)
	}
	rules[core.DefaultUser] = defaultuser.Decide(u.settings, u.cluster).Rules
	return rules, stored
}

// update applies the current rules to the users and their connections; mu is held.
func (u *Users) update() {
	rules, _ := u.rules()
	next := map[string]*aclstate.User{}
	for name, text := range rules {
		if was := u.users[name]; was != nil && was.String() == text {
			next[name] = was
		} else {
			next[name] = aclstate.Parse(u.commandIndex(), name, text)
		}
	}
	before := u.users
	u.users = next
	first := next[core.DefaultUser]
	u.passwordless.Store(first.IsPasswordless())
	u.open.Store(first.IsPasswordless() && first.IsEnabled())
	for _, c := range u.cfg.Clients() {
		u.follow(c, u.provisional.revoked(c, before, next))
	}
	u.cfg.Changed()
}

// revokedUser marks a connection that is closing because its user was deleted or its login revoked.
type revokedUser struct{ *aclstate.Authorizer }

// follow has a connection go by the present users, or ends it if its login is revoked; mu is held.
func (u *Users) follow(c *core.Client, revoked bool) {
	if _, closing := c.Judge().(revokedUser); closing {
		return // a command still in flight must not become the default user's
	}
	state := c.State()
	user := u.users[state.User]
	if user == nil || revoked {
		// What the connection has sent already, nobody may do any more.
		c.SetJudge(revokedUser{aclstate.DenyAll(state.User)})
		c.Change(func(s *core.ClientState) { s.User, s.Authenticated = core.DefaultUser, false })
		if !state.Closing { // else it ends after the reply under way
			c.Kill()
		}
		return
	}
	u.bind(c, user)
	if why, denied := u.cfg.Reconsider(c); denied {
		u.Denied(c, false, user.Name(), why)
	}
	if state.Subscribed() && user.Authorizer() != nil && !user.Authorizer().AllowsSubscriptions(u.cfg.Topics(c)) {
		c.Kill()
	}
}

// bind has a connection judged by the rules of a user.
func (u *Users) bind(c *core.Client, user *aclstate.User) {
	if user.Authorizer() == nil {
		c.SetJudge(nil)
		return
	}
	c.SetJudge(user.Authorizer())
}

// Index is that of the entry of the log that decided last, as far as this node
// knows; 0 if none has.
func (u *Users) Index() uint64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.index
}

// find is a user, nil if there is none of that name.
func (u *Users) find(name string) *aclstate.User {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.users[name]
}

// Has tells whether there is a user of that name.
func (u *Users) Has(name string) bool { return u.find(name) != nil }

// sorted are all users, by name.
func (u *Users) sorted() []*aclstate.User {
	u.mu.Lock()
	defer u.mu.Unlock()
	all := make([]*aclstate.User, 0, len(u.users))
	for _, name := range slices.Sorted(maps.Keys(u.users)) {
		all = append(all, u.users[name])
	}
	return all
}

// Stats counts what was refused since the node started, by what was missing.
type Stats struct{ Auth, Command, Key, Channel uint64 }

// Stats returns the counters.
func (u *Users) Stats() Stats { return u.log.stats() }
