package admin

import (
	"math"
	"slices"
	"strings"
	"time"

	"coordd/commands"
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
func (a *admin) clientControl() []commands.Spec {
	return []commands.Spec{
		{Name: "client|kill", Arity: -3, Flags: hidden, Since: "2.4.0", Syntax: "<ip:port | [ID client-id] [TYPE <NORMAL | MASTER | SLAVE | REPLICA | PUBSUB>] [USER username] [ADDR ip:port] [LADDR ip:port] [SKIPME <YES | NO>] [MAXAGE seconds]>", Summary: "Closes connections to this node.", Conn: a.clientKill},
		{Name: "client|pause", Arity: -3, Flags: hidden, Since: "2.9.50", Syntax: "timeout [WRITE | ALL]", Summary: "Suspends the commands of this node's clients.", Conn: a.clientPause},
		{Name: "client|reply", Arity: 3, Flags: local, Since: "3.2.0", Syntax: "<ON | OFF | SKIP>", Summary: "Chooses whether this connection gets replies.", Conn: clientReply},
		{Name: "client|unpause", Arity: 2, Flags: hidden, Since: "6.2.0", Summary: "Ends CLIENT PAUSE.", Conn: a.clientUnpause},
	}
}

// clientKill has an old form with an address, which finds one or fails, and one
// with filters, which counts.
func (a *admin) clientKill(self *commands.Client, args []string) resp.Reply {
	if len(args) == 3 {
		if a.disconnect(self, func(c *commands.Client) bool { return c.Addr() == args[2] }, 1) == 0 {
			return resp.Error("ERR No such client")
		}
		return resp.OK
	}
	wanted, refusal := a.killFilter(self, args[2:])
	if refusal.IsError() {
		return refusal
	}
	return resp.Int(int64(a.disconnect(self, wanted, math.MaxInt)))
}

// killTimeout bounds the wait of CLIENT KILL for connections whose commands are slow or lack a quorum.
const killTimeout = 1200 * time.Millisecond

// disconnect ends at most so many of the wanted connections, waits for them, and returns how many
// those were. The caller's own gets its reply first.
func (a *admin) disconnect(self *commands.Client, wanted func(*commands.Client) bool, most int) (count int) {
	var ending []<-chan struct{}
	for _, c := range a.Clients() {
		if count == most || !wanted(c) {
			continue
		}
		count++
		if c == self {
			c.Change(func(s *commands.ClientState) { s.Closing = true })
		} else {
			ending = append(ending, c.Disconnect())
		}
	}
	if self.Leaving() { // one of them may be waiting for this connection
		return count
	}
	timeout := time.After(killTimeout)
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
func (a *admin) killFilter(self *commands.Client, words []string) (wanted func(*commands.Client) bool, refusal resp.Reply) {
	if len(words)%2 != 0 {
		return nil, resputil.ErrSyntax
	}
	skipMe := true
	var filters []func(*commands.Client) bool
	for i := 0; i < len(words); i += 2 {
		value := words[i+1]
		var filter func(*commands.Client) bool
		switch strings.ToUpper(words[i]) {
		case "ID":
			filter, refusal = byID(value)
		case "MAXAGE":
			filter, refusal = a.byAge(value)
		case "TYPE":
			filter, refusal = byType(value)
		case "USER":
			filter, refusal = a.byUser(value)
		case "ADDR":
			filter = func(c *commands.Client) bool { return c.Addr() == value }
		case "LADDR":
			filter = func(c *commands.Client) bool { return c.LocalAddr() == value }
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
	return func(c *commands.Client) bool {
		misses := func(filter func(*commands.Client) bool) bool { return !filter(c) }
		return !(skipMe && c == self) && !slices.ContainsFunc(filters, misses)
	}, resp.Reply{}
}

func byID(text string) (func(*commands.Client) bool, resp.Reply) {
	id, ok := commands.ParseInt(text)
	if !ok || id < 1 {
		return nil, resp.Error("ERR client-id should be greater than 0")
	}
	return func(c *commands.Client) bool { return c.ID() == uint64(id) }, resp.Reply{}
}

func (a *admin) byAge(text string) (func(*commands.Client) bool, resp.Reply) {
	seconds, ok := commands.ParseInt(text)
	switch {
	case !ok:
		return nil, resp.Error("ERR maxage is not an integer or out of range")
	case seconds < 1:
		return nil, resp.Error("ERR maxage should be greater than 0")
	}
	now := a.Now()
	return func(c *commands.Client) bool { return int64(now.Sub(c.Created()).Seconds()) >= seconds }, resp.Reply{}
}

// byUser refuses a user that does not exist.
func (a *admin) byUser(name string) (func(*commands.Client) bool, resp.Reply) {
	if !a.Users.Has(name) {
		return nil, resp.Error("ERR No such user '" + resputil.OneLine(name) + "'")
	}
	return func(c *commands.Client) bool {
		s := c.State()
		return s.Authenticated && s.User == name
	}, resp.Reply{}
}

// byType goes by the kind of client.
func byType(word string) (func(*commands.Client) bool, resp.Reply) {
	kind := strings.ToLower(word)
	switch kind {
	case "normal", "pubsub":
		return func(c *commands.Client) bool {
			s := c.State()
			return s.Subscribed() == (kind == "pubsub")
		}, resp.Reply{}
	case "master", "replica", "slave": // no connection is of these kinds
		return func(*commands.Client) bool { return false }, resp.Reply{}
	}
	return nil, resp.Error("ERR Unknown client type '" + resputil.OneLine(word) + "'")
}

func (a *admin) clientPause(_ *commands.Client, args []string) resp.Reply {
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
	millis, _ := commands.ParseInt(args[2])
	a.Pauses.Pause(time.Duration(min(millis, longest))*time.Millisecond, all)
	return resp.OK
}

func (a *admin) clientUnpause(*commands.Client, []string) resp.Reply {
	a.Pauses.Unpause()
	return resp.OK
}

// clientReply only says what the client wants: the session acts on it, from the
// reply to this command on.
func clientReply(c *commands.Client, args []string) resp.Reply {
	switch strings.ToUpper(args[2]) {
	case "ON":
		c.Change(func(s *commands.ClientState) { s.Quiet = commands.Loud })
	case "OFF":
		c.Change(func(s *commands.ClientState) { s.Quiet = commands.QuietOff })
	case "SKIP":
		c.Change(func(s *commands.ClientState) {
			if s.Quiet != commands.QuietOff {
				s.Quiet = commands.QuietForTwo
			}
		})
	default:
		return resputil.ErrSyntax
	}
	return resp.OK
}
