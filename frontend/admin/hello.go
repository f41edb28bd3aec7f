package admin

import (
	"strings"

	"coordd/commands/core"
	"coordd/internal/resputil"
	"coordd/resp"
)

func (a *admin) auth(c *core.Client, args []string) resp.Reply {
	user, password := core.DefaultUser, args[1]
	switch {
	case len(args) > 3:
		return resputil.ErrSyntax
	case len(args) == 3:
		user, password = args[1], args[2]
	case a.Users.Passwordless() && !a.isOpenDefault(c):
		return errNoPassword
	}
	if !a.Users.Login(c, user, password, args[0]) {
		return errWrongPass
	}
	if len(args) == 2 && a.staysPasswordless() {
		return errNoPassword
	}
	return resp.OK
}

// staysPasswordless lets a node that is behind catch up before it says that there is no password. The login
// comes first, so that the connection outlasts the arrival of its password.
func (a *admin) staysPasswordless() bool {
	if a.Users.Passwordless() && a.AwaitUsers != nil {
		a.AwaitUsers()
	}
	return a.Users.Passwordless()
}

// isOpenDefault reports whether a login as the default user would succeed and change nothing.
func (a *admin) isOpenDefault(c *core.Client) bool {
	state := c.State()
	return state.Authenticated && state.User == core.DefaultUser && a.Users.Open()
}

// greeting is what a client says in HELLO.
type greeting struct {
	proto          resp.Proto // 0: as before
	auth           bool
	user, password string
	named          bool
	name           string
}

func parseHello(args []string) (g greeting, refusal resp.Reply) {
	if len(args) == 1 {
		return g, resp.Reply{}
	}
	version, ok := core.ParseInt(args[1])
	if !ok {
		return g, errProtoInt
	}
	if version != 2 && version != 3 {
		return g, errNoProto
	}
	g.proto = resp.Proto(version)
	for i := 2; i < len(args); i++ {
		more := len(args) - 1 - i
		switch word := strings.ToUpper(args[i]); {
		case word == "AUTH" && more >= 2:
			g.auth, g.user, g.password = true, args[i+1], args[i+2]
			i += 2
		case word == "SETNAME" && more >= 1:
			g.named, g.name = true, args[i+1]
			if refusal := checkName(g.name, errClientName); refusal.IsError() {
				return g, refusal
			}
			i++
		default:
			return g, resp.Error("ERR Syntax error in HELLO option '" + resputil.OneLine(args[i]) + "'")
		}
	}
	return g, resp.Reply{}
}

func (a *admin) hello(c *core.Client, args []string) resp.Reply {
	g, refusal := parseHello(args)
	if refusal.IsError() {
		return refusal
	}
	if g.auth && !a.Users.Login(c, g.user, g.password, args[0]) {
		return errWrongPass
	}
	if !c.State().Authenticated && !a.Users.Open() {
		return errHelloAuth
	}
	c.Change(func(s *core.ClientState) {
		if g.named {
			s.Name = strings.Clone(g.name)
		}
		if g.proto != 0 {
			s.Proto = g.proto
		}
	})
	return a.welcome(c)
}

func (a *admin) welcome(c *core.Client) resp.Reply {
	fields := []resp.Reply{
		resp.Bulk("server"), resp.Bulk("redis"),
		resp.Bulk("version"), resp.Bulk(RedisVersion),
		resp.Bulk("proto"), resp.Int(int64(c.State().Proto)),
		resp.Bulk("id"), resp.Int(int64(c.ID())),
		resp.Bulk("mode"), resp.Bulk(modeFor(c)),
	}
	if !c.OnSentinelPort() {
		fields = append(fields, resp.Bulk("role"), resp.Bulk(either(a.statusFor(c).Leads, "master", "replica")))
	}
	return resp.Map(append(fields, resp.Bulk("modules"), resp.Array())...)
}
