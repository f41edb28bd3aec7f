package admin

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/internal/resputil"
	"coordd/resp"
)

func (a *admin) client() []core.Spec {
	return []core.Spec{
		{Name: "client", Arity: -2, Traits: trait.KeepsCaching, Since: "2.4.0", Summary: "Manages client connections."},
		{Name: "client|getname", Arity: 2, Flags: local, Since: "2.6.9", Summary: "Returns the connection's name.", Conn: clientGetName},
		{Name: "client|help", Arity: 2, Flags: always, Since: "5.0.0", Summary: "Lists the subcommands.", Conn: a.help("client")},
		{Name: "client|id", Arity: 2, Flags: local, Since: "5.0.0", Summary: "Returns the connection's ID.", Conn: clientID},
		{Name: "client|info", Arity: 2, Flags: local | core.NonDeterministic, Since: "6.2.0", Summary: "Describes this connection.", Conn: a.clientInfo},
		{Name: "client|list", Arity: -2, Flags: hidden | core.NonDeterministic, Since: "2.4.0", Syntax: "[TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ID client-id [client-id ...]]", Summary: "Describes the connections of this node, or of all nodes (client-list-scope).", Conn: a.clientList},
		{Name: "client|no-evict", Arity: 3, Flags: hidden, Since: "7.0.0", Syntax: "<ON | OFF>", Summary: "Sets the no-evict flag, which has no effect because connections are never evicted.", Conn: clientSwitch(func(s *core.ClientState, on bool) { s.NoEvict = on })},
		{Name: "client|no-touch", Arity: 3, Flags: local, Since: "7.2.0", Syntax: "<ON | OFF>", Summary: "Stops commands from updating LRU and LFU data.", Conn: clientSwitch(func(s *core.ClientState, on bool) { s.NoTouch = on })},
		{Name: "client|setinfo", Arity: 4, Flags: local, Since: "7.2.0", Syntax: "<LIB-NAME libname | LIB-VER libver>", Summary: "Sets the name or version of the client library.", Conn: clientSetInfo},
		{Name: "client|setname", Arity: 3, Flags: local, Since: "2.6.9", Syntax: "connection-name", Summary: "Sets the connection's name.", Conn: clientSetName},
		{Name: "client|unblock", Arity: -3, Flags: hidden, Since: "5.0.0", Syntax: "client-id [TIMEOUT | ERROR]", Summary: "Unblocks a blocked client of this node.", Conn: a.clientUnblock},
	}
}

func clientID(c *core.Client, _ []string) resp.Reply { return resp.Int(int64(c.ID())) }

func clientGetName(c *core.Client, _ []string) resp.Reply {
	if name := c.State().Name; name != "" {
		return resp.Bulk(name)
	}
	return resp.Null
}

// maxNameBytes limits each name that a connection gives itself.
const maxNameBytes = 16 << 10

// checkName returns an error if a connection cannot have this name: notPlain for its characters.
func checkName(name string, notPlain resp.Reply) resp.Reply {
	switch {
	case len(name) > maxNameBytes:
		return resp.Error("ERR the name or version of a client may have at most 16 KB")
	case !isPlain(name):
		return notPlain
	}
	return resp.OK
}

func clientSetName(c *core.Client, args []string) resp.Reply {
	if refusal := checkName(args[2], errClientName); refusal.IsError() {
		return refusal
	}
	c.Change(func(s *core.ClientState) { s.Name = strings.Clone(args[2]) })
	return resp.OK
}

func clientSetInfo(c *core.Client, args []string) resp.Reply {
	var field func(s *core.ClientState) *string
	switch strings.ToLower(args[2]) {
	case "lib-name":
		field = func(s *core.ClientState) *string { return &s.LibName }
	case "lib-ver":
		field = func(s *core.ClientState) *string { return &s.LibVer }
	default:
		return resp.Error("ERR Unrecognized option '" + resputil.OneLine(args[2]) + "'")
	}
	if refusal := checkName(args[3], resp.Error("ERR "+args[2]+" cannot contain spaces, newlines or special characters.")); refusal.IsError() {
		return refusal
	}
	c.Change(func(s *core.ClientState) { *field(s) = strings.Clone(args[3]) })
	return resp.OK
}

// clientSwitch is a subcommand that takes ON or OFF.
func clientSwitch(set func(s *core.ClientState, on bool)) func(*core.Client, []string) resp.Reply {
	return func(c *core.Client, args []string) resp.Reply {
		word := strings.ToUpper(args[2])
		if word != "ON" && word != "OFF" {
			return resputil.ErrSyntax
		}
		c.Change(func(s *core.ClientState) { set(s, word == "ON") })
		return resp.OK
	}
}

func (a *admin) clientUnblock(_ *core.Client, args []string) resp.Reply {
	if len(args) > 4 {
		return resp.Error("ERR unknown subcommand or wrong number of arguments for '" + resputil.OneLine(args[1]) + "'. Try CLIENT HELP.")
	}
	withError := false
	if len(args) == 4 {
		switch strings.ToUpper(args[3]) {
		case "TIMEOUT":
		case "ERROR":
			withError = true
		default:
			return resp.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
		}
	}
	id, ok := core.ParseInt(args[2])
	switch {
	case !ok:
		return resputil.ErrNotInteger
	case id >= 0 && a.Unblock(uint64(id), withError):
		return resp.Int(1)
	}
	return resp.Int(0)
}

func (a *admin) clientInfo(c *core.Client, _ []string) resp.Reply {
	return resp.Verbatim(c.Line(a.Now()) + "\n")
}

func (a *admin) clientList(c *core.Client, args []string) resp.Reply {
	filter := args[2:]
	reply := ListClients(a.Clients(), filter, a.Now())
	byID := len(filter) > 0 && strings.EqualFold(filter[0], "ID") // IDs are per node
	if !reply.IsError() && !byID && c.Scope() == nil && a.RemoteClients != nil {
		reply.Str += a.RemoteClients(filter)
	}
	return reply
}

// ListClients is the reply of CLIENT LIST for connections ordered by ID. filter holds the
// arguments after LIST. It may overwrite listed.
func ListClients(listed []*core.Client, filter []string, now time.Time) resp.Reply {
	if len(filter) > 0 {
		var refusal resp.Reply
		if listed, refusal = filterClients(listed, filter); refusal.IsError() {
			return refusal
		}
	}
	var b strings.Builder
	for _, c := range listed {
		b.WriteString(c.Line(now) + "\n")
	}
	return resp.Verbatim(b.String())
}

// filterClients applies the filter of CLIENT LIST: TYPE type, or ID id [id ...],
// which lists them in the order asked for.
func filterClients(all []*core.Client, filter []string) ([]*core.Client, resp.Reply) {
	switch option := strings.ToUpper(filter[0]); {
	case option == "TYPE" && len(filter) == 2:
		wanted, refusal := byType(filter[1])
		if refusal.IsError() {
			return nil, refusal
		}
		return slices.DeleteFunc(all, func(c *core.Client) bool { return !wanted(c) }), resp.Reply{}
	case option == "ID" && len(filter) > 1:
		var listed []*core.Client
		for _, arg := range filter[1:] {
			id, ok := core.ParseInt(arg)
			if !ok {
				return nil, errClientID
			}
			at, found := slices.BinarySearchFunc(all, id, func(c *core.Client, id int64) int { return cmp.Compare(int64(c.ID()), id) })
			if found {
				listed = append(listed, all[at])
			}
		}
		return listed, resp.Reply{}
	}
	return nil, resputil.ErrSyntax
}
