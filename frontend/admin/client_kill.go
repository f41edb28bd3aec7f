package admin

import (
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"coordd/commands/core"
	"coordd/internal/resputil"
	"coordd/resp"
)

// Pauses is CLIENT PAUSE.
type Pauses interface {
	// Pause has commands of clients wait for d; only those that may write,
	// unless all is set.
	Pause(d time.Duration, all bool)
	Unpause()
}

// clientControl are the subcommands of CLIENT by which one client rules others,
// or its own replies.
func (a *admin) clientControl() []core.Spec {
	return []core.Spec{
		{Name: "client|kill", Arity: -3, Flags: hidden, Since: "2.4.0", Syntax: "<ip:port | [ID client-id] [TYPE <NORMAL | MASTER | SLAVE | REPLICA | PUBSUB>] [USER username] [ADDR ip:port] [LADDR ip:port] [SKIPME <YES | NO>] [MAXAGE seconds]>", Summary: "Closes connections to any node.", Conn: a.Control.kill},
		{Name: "client|pause", Arity: -3, Flags: hidden, Since: "2.9.50", Syntax: "timeout [WRITE | ALL]", Summary: "Suspends the commands of the clients of all nodes.", Conn: a.Control.pause},
		{Name: "client|reply", Arity: 3, Flags: local, Since: "3.2.0", Syntax: "<ON | OFF | SKIP>", Summary: "Chooses whether this connection gets replies.", Conn: clientReply},
		{Name: "client|unpause", Arity: 2, Flags: hidden, Since: "6.2.0", Summary: "Ends CLIENT PAUSE.", Conn: a.Control.pause},
	}
}

// ClientControl runs CLIENT KILL, PAUSE and UNPAUSE. In Redis they reach every writer, because only the master
// has any. Here every node takes writes, so they run on all. Every field is required.
type ClientControl struct {
	Clients func() []*core.Client
	Users   Users
	Pauses  Pauses
	Now     func() time.Time
	// AtPeers has the other nodes call Serve, and returns the sum of their results. It fails if a node may be up
	// and has not done so.
	AtPeers func(args []string) (killed int, err error)
}

// Serve runs a command that another node has accepted, and returns how many connections it has closed.
func (c *ClientControl) Serve(args []string) (killed int, err error) {
	var refusal resp.Reply
	if strings.EqualFold(args[1], "kill") {
		killed, refusal = c.killHere(nil, args)
	} else {
		refusal = c.pauseHere(args)
	}
	if refusal.IsError() {
		return 0, errors.New(refusal.Str)
	}
	return killed, nil
}

func notEverywhere(err error) resp.Reply {
	return resp.Error("ERR the command has not reached every node, and has taken effect on the others: " + resputil.OneLine(err.Error()))
}

// kill has an old form with an address, which finds one or fails, and one with filters, which counts.
func (c *ClientControl) kill(self *core.Client, args []string) resp.Reply {
	killed, refusal := c.killHere(self, args)
	if refusal.IsError() {
		return refusal
	}
	if killed == 0 || !namesOneConnection(args) {
		more, err := c.AtPeers(args)
		if killed += more; err != nil && (killed == 0 || !namesOneConnection(args)) {
			return notEverywhere(err)
		}
	}
	switch {
	case len(args) > 3:
		return resp.Int(int64(killed))
	case killed == 0:
		return resp.Error("ERR No such client")
	}
	return resp.OK
}

func namesOneConnection(args []string) bool {
	for i := 2; i+1 < len(args); i += 2 {
		if strings.EqualFold(args[i], "ID") || strings.EqualFold(args[i], "ADDR") {
			return true
		}
	}
	return len(args) == 3
}

// killHere is for this node's connections. self is nil if the caller is at another node.
func (c *ClientControl) killHere(self *core.Client, args []string) (killed int, refusal resp.Reply) {
	if len(args) == 3 {
		return c.disconnect(self, func(client *core.Client) bool { return client.Addr() == args[2] }, 1), resp.Reply{}
	}
	wanted, refusal := c.killFilter(self, args[2:])
	if refusal.IsError() {
		return 0, refusal
	}
	return c.disconnect(self, wanted, math.MaxInt), resp.Reply{}
}

// KillTimeout bounds a node's wait in CLIENT KILL for connections whose commands are slow or lack a quorum.
const KillTimeout = 1200 * time.Millisecond

// disconnect ends at most so many of the wanted connections, waits for them, and returns how many
// those were. The caller's own gets its reply first.
func (c *ClientControl) disconnect(self *core.Client, wanted func(*core.Client) bool, most int) (count int) {
	var ending []<-chan struct{}
	for _, client := range c.Clients() {
		if count == most || !wanted(client) {
			continue
		}
		count++
		if client == self {
			client.Change(func(s *core.ClientState) { s.Closing = true })
		} else {
			ending = append(ending, client.Disconnect())
		}
	}
	if self != nil && self.Leaving() { // one of them may be waiting for this connection
		return count
	}
	timeout := time.After(KillTimeout)
	for _, ended := range ending {
		select {
		case <-ended:
		case <-timeout:
			return count
		}
	}
	return count
}

// killFilter reads the filters, all of which must fit.
func (c *ClientControl) killFilter(self *core.Client, words []string) (wanted func(*core.Client) bool, refusal resp.Reply) {
	if len(words)%2 != 0 {
		return nil, resputil.ErrSyntax
	}
	skipMe := true
	var filters []func(*core.Client) bool
	for i := 0; i < len(words); i += 2 {
		value := words[i+1]
		var filter func(*core.Client) bool
		switch strings.ToUpper(words[i]) {
		case "ID":
			filter, refusal = byID(value)
		case "MAXAGE":
			filter, refusal = c.byAge(value)
		case "TYPE":
			filter, refusal = byType(value)
		case "USER":
			filter, refusal = c.byUser(value)
		case "ADDR":
			filter = func(c *core.Client) bool { return c.Addr() == value }
		case "LADDR":
			filter = func(c *core.Client) bool { return c.LocalAddr() == value }
		case "SKIPME":
			word := strings.ToUpper(value)
			if word != "YES" && word != "NO" {
				return nil, resputil.ErrSyntax
			}
			skipMe = word == "YES"
			continue
		default:
			return nil, resputil.ErrSyntax
		}
		if refusal.IsError() {
			return nil, refusal
		}
		filters = append(filters, filter)
	}
	return func(c *core.Client) bool {
		misses := func(filter func(*core.Client) bool) bool { return !filter(c) }
		return !(skipMe && c == self) && !slices.ContainsFunc(filters, misses)
	}, resp.Reply{}
}

func byID(text string) (func(*core.Client) bool, resp.Reply) {
	id, ok := core.ParseInt(text)
	if !ok || id < 1 {
		return nil, resp.Error("ERR client-id should be greater than 0")
	}
	return func(c *core.Client) bool { return c.ID() == uint64(id) }, resp.Reply{}
}

func (c *ClientControl) byAge(text string) (func(*core.Client) bool, resp.Reply) {
	seconds, ok := core.ParseInt(text)
	switch {
	case !ok:
		return nil, resp.Error("ERR maxage is not an integer or out of range")
	case seconds < 1:
		return nil, resp.Error("ERR maxage should be greater than 0")
	}
	now := c.Now()
	return func(c *core.Client) bool { return int64(now.Sub(c.Created()).Seconds()) >= seconds }, resp.Reply{}
}

// byUser refuses a user that does not exist.
func (c *ClientControl) byUser(name string) (func(*core.Client) bool, resp.Reply) {
	if !c.Users.Has(name) {
		return nil, resp.Error("ERR No such user '" + resputil.OneLine(name) + "'")
	}
	return func(c *core.Client) bool {
		s := c.State()
		return s.Authenticated && s.User == name
	}, resp.Reply{}
}

// byType goes by the kind of client.
func byType(word string) (func(*core.Client) bool, resp.Reply) {
	kind := strings.ToLower(word)
	switch kind {
	case "normal", "pubsub":
		return func(c *core.Client) bool {
			s := c.State()
			return s.Subscribed() == (kind == "pubsub")
		}, resp.Reply{}
	case "master", "replica", "slave": // no connection is of these kinds
		return func(*core.Client) bool { return false }, resp.Reply{}
	}
	return nil, resp.Error("ERR Unknown client type '" + resputil.OneLine(word) + "'")
}

// pause runs PAUSE and UNPAUSE.
func (c *ClientControl) pause(_ *core.Client, args []string) resp.Reply {
	if refusal := c.pauseHere(args); refusal.IsError() {
		return refusal
	}
	if _, err := c.AtPeers(args); err != nil {
		return notEverywhere(err)
	}
	return resp.OK
}

func (c *ClientControl) pauseHere(args []string) resp.Reply {
	if strings.EqualFold(args[1], "unpause") {
		c.Pauses.Unpause()
		return resp.OK
	}
	all := true
	if len(args) > 4 {
		return resputil.ErrSyntax
	}
	if len(args) == 4 {
		switch strings.ToUpper(args[3]) {
		case "WRITE":
			all = false
		case "ALL":
		default:
			return resp.Error("ERR CLIENT PAUSE mode must be WRITE or ALL")
		}
	}
	if refusal := checkTimeout(args[2]); refusal.IsError() {
		return refusal
	}
	const longest = int64(1 << 40) // milliseconds: more years than anybody waits
	millis, _ := core.ParseInt(args[2])
	c.Pauses.Pause(time.Duration(min(millis, longest))*time.Millisecond, all)
	return resp.OK
}

// clientReply only says what the client wants: the session acts on it, from the
// reply to this command on.
func clientReply(c *core.Client, args []string) resp.Reply {
	switch strings.ToUpper(args[2]) {
	case "ON":
		c.Change(func(s *core.ClientState) { s.Quiet = core.Loud })
	case "OFF":
		c.Change(func(s *core.ClientState) { s.Quiet = core.QuietOff })
	case "SKIP":
		c.Change(func(s *core.ClientState) {
			if s.Quiet != core.QuietOff {
				s.Quiet = core.QuietForTwo
			}
		})
	default:
		return resputil.ErrSyntax
	}
	return resp.OK
}
