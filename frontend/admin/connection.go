package admin

import (
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/internal/resputil"
	"coordd/resp"
	"coordd/store"
)

func (a *admin) connection() []core.Spec {
	return []core.Spec{
		{Name: "auth", Arity: -2, Flags: local | core.Fast | core.NoAuth, Since: "1.0.0", Syntax: "[username] password", Summary: "Authenticates the connection.", Conn: a.auth},
		{Name: "echo", Arity: 2, Flags: always | core.Fast, Traits: trait.Independent, Since: "1.0.0", Syntax: "message", Summary: "Returns the message.", Conn: echo},
		{Name: "hello", Arity: -1, Flags: local | core.Fast | core.NoAuth, Since: "6.0.0", Syntax: "[protover [AUTH username password] [SETNAME clientname]]", Summary: "Selects the protocol version, and optionally authenticates and names the connection.", Conn: a.hello},
		{Name: "ping", Arity: -1, Flags: core.Fast | core.AllShards | core.AllSucceeded, Traits: trait.WhileSubscribed | trait.FollowsPushes | trait.Independent, Since: "1.0.0", Syntax: "[message]", Summary: "Returns PONG, or the message.", Conn: ping},
		{Name: "quit", Arity: -1, Flags: local | core.Fast | core.NoAuth, Traits: trait.NotQueued | trait.Quits | trait.WhileSubscribed, Since: "1.0.0", Summary: "Closes the connection.", Conn: quit},
		{Name: "reset", Arity: 1, Flags: local | core.Fast | core.NoAuth, Traits: trait.NotQueued | trait.Resets | trait.WhileSubscribed, Since: "6.2.0", Summary: "Resets the connection to its initial state.", Conn: a.reset},
		{Name: "select", Arity: 2, Flags: always | core.Fast, Traits: trait.SelectsDB | trait.Independent, Since: "1.0.0", Syntax: "index", Summary: "Selects a database.", Conn: selectDB},
	}
}

// cluster are the words of Redis Cluster that concern the connection alone.
func (a *admin) cluster() []core.Spec {
	return []core.Spec{
		{Name: "readonly", Arity: 1, Flags: always | core.Fast, Categories: []string{"connection"}, Since: "3.0.0", Summary: "Allows this connection to read possibly stale data from this node.", Conn: a.readOnly(true)},
		{Name: "readwrite", Arity: 1, Flags: always | core.Fast, Categories: []string{"connection"}, Since: "3.0.0", Summary: "Ends READONLY, so that reads are linearizable again.", Conn: a.readOnly(false)},
	}
}

// ping answers a client of RESP2 that has subscriptions in the form of a message.
func ping(c *core.Client, args []string) resp.Reply {
	s := c.State()
	switch {
	case len(args) > 2:
		return resp.Error("ERR wrong number of arguments for 'ping' command")
	case s.Subscribed() && s.Proto == resp.RESP2:
		return resp.Array(resp.Bulk("pong"), resp.Bulk(strings.Join(args[1:], "")))
	case len(args) == 2:
		return resp.Bulk(args[1])
	}
	return resp.Simple("PONG")
}

func echo(_ *core.Client, args []string) resp.Reply { return resp.Bulk(args[1]) }

func quit(c *core.Client, _ []string) resp.Reply {
	c.Change(func(s *core.ClientState) { s.Closing = true })
	return resp.OK
}

func (a *admin) reset(c *core.Client, _ []string) resp.Reply {
	skipped := c.State().Quiet == core.QuietForOne
	c.Reset(a.Users.Open())
	if skipped { // CLIENT REPLY SKIP applies to RESET too
		c.Change(func(s *core.ClientState) { s.Quiet = core.QuietForOne })
	}
	a.Users.Enter(c)
	return resp.Simple("RESET")
}

func selectDB(c *core.Client, args []string) resp.Reply {
	db, ok := core.ParseInt(args[1])
	switch {
	case !ok:
		return resputil.ErrNotInteger
	case int64(int32(db)) != db:
		return errIntRange
	case db < 0 || db >= store.Databases:
		return errDBIndex
	}
	c.Change(func(s *core.ClientState) { s.DB = int(db) })
	return resp.OK
}

func (a *admin) readOnly(on bool) func(*core.Client, []string) resp.Reply {
	return commands.UnlessStandalone(a.standalone, func(c *core.Client, _ []string) resp.Reply {
		c.Change(func(s *core.ClientState) { s.ReadOnly = on })
		return resp.OK
	})
}
