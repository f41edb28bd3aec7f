package acl

import (
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/testnode"
	"coordd/resp"
)

// rig is a test node with ACL users.
type rig struct {
	testnode.Node
	t     testing.TB
	users *Users

	password  string // of the node's settings
	file      string // the aclfile, "" for none
	refreshed int
	decide    func(args []string) resp.Reply // nil: the log
	topics    map[uint64][2][]string         // what clients listen to
	waits     map[uint64][]string            // what clients wait with
}

func newRig(t testing.TB) *rig {
	t.Helper()
	r := &rig{t: t}
	if err := r.Reset(); err != nil {
		t.Fatal(err)
	}
	return r
}

// Reset implements transcript.Player: a node that has just been started.
func (r *rig) Reset() (err error) {
	r.topics, r.waits = map[uint64][2][]string{}, map[uint64][]string{}
	r.users, err = New(Config{
		Table:   r.CommandTable,
		Clients: r.Clients,
		Find:    r.Find,
		Topics: func(c *core.Client) (channels, patterns []string) {
			return r.topics[c.ID()][0], r.topics[c.ID()][1]
		},
		Reconsider: func(c *core.Client) (why core.Denial, denied bool) {
			if r.waits[c.ID()] == nil || c.Judge() == nil {
				return why, false
			}
			spec, _ := r.Table.Resolve(r.waits[c.ID()])
			why, ok := c.Judge().Judge(spec, r.waits[c.ID()])
			return why, !ok
		},
		Decide:      r.ask,
		Refresh:     func() { r.refreshed++ },
		Changed:     func() {},
		Origin:      "start",
		Password:    r.password,
		AllChannels: func() bool { return false },
		LogLength:   func() int { return 128 },
		Load: func() (string, string, error) {
			if r.file == "" {
				return "", "", ErrNoFile
			}
			return "users.acl", r.file, nil
		},
		Save: func(content string) error {
			if r.file == "" {
				return ErrNoFile
			}
			r.file = content
			return nil
		},
		Now: r.Now,
	})
	if err != nil {
		return err
	}
	r.Start(testnode.Config{Commands: append(r.users.Groups(), r.others()), Users: r.users, Effects: func(_, _ int, e *commands.Effects) {
		r.users.Effects(e)
		for _, effect := range e.Emitted {
			if d, ok := effect.(Decided); ok {
				r.users.Adopt(d)
			}
		}
	}})
	return r.users.Start()
}

// others are commands of other packages, as far as permissions care.
func (r *rig) others() core.Group {
	row := func(name string, arity int, flags core.Flags, reply func(c *core.Client, args []string) resp.Reply) core.Spec {
		return core.Spec{Name: name, Arity: arity, Flags: flags | core.NoScript, Since: "1.0.0", Summary: "Stands for another.", Conn: reply}
	}
	none := func(*core.Client, []string) resp.Reply { return resp.Int(0) }
	ok := func(*core.Client, []string) resp.Reply { return resp.OK }
	return core.Group{Name: "connection", Specs: []core.Spec{
		row("auth", -2, core.NoAuth|core.Fast, func(c *core.Client, args []string) resp.Reply {
			user := core.DefaultUser
			switch {
			case len(args) == 3:
				user = args[1]
			case r.users.Passwordless():
				return resp.Error("ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?")
			}
			if !r.users.Login(c, user, args[len(args)-1], args[0]) {
				return resp.Error("WRONGPASS invalid username-password pair or user is disabled.")
			}
			return resp.OK
		}),
		row("ping", -1, core.Fast, func(*core.Client, []string) resp.Reply { return resp.Simple("PONG") }),
		row("config", -2, 0, nil), row("config|get", -3, core.Admin, ok), row("config|set", -4, core.Admin, ok),
		row("subscribe", -2, core.PubSub, ok), row("psubscribe", -2, core.PubSub, ok), row("ssubscribe", -2, core.PubSub, ok),
		row("unsubscribe", -1, core.PubSub, ok), row("publish", 3, core.PubSub|core.Fast, none), row("spublish", 3, core.PubSub|core.Fast, none),
		row("select", 2, core.Fast, ok),
	}}
}

// ask is the log.
func (r *rig) ask(args []string) resp.Reply {
	if r.decide != nil {
		return r.decide(args)
	}
	return r.Apply(args)
}

// setPassword is CONFIG SET requirepass.
func (r *rig) setPassword(password string) resp.Reply {
	return r.users.SetPassword(r.client("config"), []string{"CONFIG", "SET", "requirepass", password}, password)
}

// do sends one command over a connection and shows the reply in one line.
func (r *rig) do(conn, command string) string {
	r.t.Helper()
	reply, err := r.Do(conn, resp.RESP2, strings.Fields(command))
	if err != nil {
		r.t.Fatal(err)
	}
	return testnode.Text(reply)
}

// expect sends lines "connection: command -> reply" and compares the replies.
func (r *rig) expect(conversation string) {
	r.t.Helper()
	for line := range strings.Lines(conversation) {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		conn, rest, _ := strings.Cut(line, ": ")
		command, want, _ := strings.Cut(rest, " -> ")
		if got := r.do(conn, command); got != want {
			r.t.Errorf("%s: %s\n got %s\nwant %s", conn, command, got, want)
		}
	}
}

func (r *rig) client(conn string) *core.Client { return r.Conn(conn, resp.RESP2).Client }
