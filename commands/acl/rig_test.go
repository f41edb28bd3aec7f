package acl

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/commandtest"
	"coordd/commands/transcript"
	"coordd/resp"
)

// rig is a node without a network or a log: what the log would carry is applied at
// once, and a connection is judged as a session does it. It plays transcripts.
type rig struct {
	commandtest.Node
	t       testing.TB
	users   *Users
	now     time.Time
	lastID  uint64
	clients map[string]*commands.Client // by name and protocol of the connection
	killed  map[uint64]bool

	password  string // of the node's settings
	file      string // the aclfile, "" for none
	refreshed int
	decide    func(args []string) resp.Reply // nil: the log
	topics    map[uint64][2][]string         // what clients listen to
	waits     map[uint64][]string            // what clients wait with
}

var _ transcript.Player = (*rig)(nil)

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
	const summer2024 = 1_720_000_000
	r.now, r.clients, r.killed, r.topics = time.Unix(summer2024, 0), map[string]*commands.Client{}, map[uint64]bool{}, map[uint64][2][]string{}
	r.waits = map[uint64][]string{}
	r.users, err = New(Config{
		Table:   func() *commands.Table { return r.Table },
		Clients: r.open,
		Find:    r.find,
		Topics: func(c *commands.Client) (channels, patterns []string) {
			return r.topics[c.ID()][0], r.topics[c.ID()][1]
		},
		Reconsider: func(c *commands.Client) (why commands.Denial, denied bool) {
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
		Now: func() time.Time { return r.now },
	})
	if err != nil {
		return err
	}
	r.Node = commandtest.NewNode(append(r.users.Groups(), r.others())...)
	r.Engine.Observe(func(e *commands.Effects) {
		r.users.Effects(e)
		for _, effect := range e.Emitted {
			if d, ok := effect.(Decided); ok {
				r.users.Adopt(d)
			}
		}
	})
	return r.users.Start()
}

func (r *rig) open() []*commands.Client {
	var open []*commands.Client
	for _, c := range r.clients {
		open = append(open, c)
	}
	slices.SortFunc(open, func(a, b *commands.Client) int { return int(a.ID()) - int(b.ID()) })
	return open
}

func (r *rig) find(id int64) *commands.Client {
	for _, c := range r.clients {
		if c.ID() == uint64(id) {
			return c
		}
	}
	return nil
}

// others are commands of other packages, as far as permissions care.
func (r *rig) others() commands.Group {
	row := func(name string, arity int, flags commands.Flags, reply func(c *commands.Client, args []string) resp.Reply) commands.Spec {
		return commands.Spec{Name: name, Arity: arity, Flags: flags | commands.NoScript, Since: "1.0.0", Summary: "Stands for another.", Conn: reply}
	}
	none := func(*commands.Client, []string) resp.Reply { return resp.Int(0) }
	ok := func(*commands.Client, []string) resp.Reply { return resp.OK }
	return commands.Group{Name: "connection", Specs: []commands.Spec{
		row("auth", -2, commands.NoAuth|commands.Fast, func(c *commands.Client, args []string) resp.Reply {
			user := commands.DefaultUser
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
		row("ping", -1, commands.Fast, func(*commands.Client, []string) resp.Reply { return resp.Simple("PONG") }),
		row("config", -2, 0, nil), row("config|get", -3, commands.Admin, ok), row("config|set", -4, commands.Admin, ok),
		row("subscribe", -2, commands.PubSub, ok), row("psubscribe", -2, commands.PubSub, ok), row("ssubscribe", -2, commands.PubSub, ok),
		row("unsubscribe", -1, commands.PubSub, ok), row("publish", 3, commands.PubSub|commands.Fast, none), row("spublish", 3, commands.PubSub|commands.Fast, none),
		row("select", 2, commands.Fast, ok),
	}}
}

// Advance implements transcript.Player.
func (r *rig) Advance(ms int64) { r.now = r.now.Add(time.Duration(ms) * time.Millisecond) }

// ask is the log.
func (r *rig) ask(args []string) resp.Reply {
	if r.decide != nil {
		return r.decide(args)
	}
	return r.apply(0, args)
}

// setPassword is CONFIG SET requirepass.
func (r *rig) setPassword(password string) resp.Reply {
	return r.users.SetPassword(r.client("config", resp.RESP2), []string{"CONFIG", "SET", "requirepass", password}, password)
}

func (r *rig) apply(db int, args []string) resp.Reply {
	return r.Apply(r.now.UnixMilli(), db, args)
}

// client is the connection of that name, which is opened if need be.
func (r *rig) client(conn string, proto resp.Proto) *commands.Client {
	name := fmt.Sprint(conn, proto)
	if c := r.clients[name]; c != nil {
		return c
	}
	r.lastID++
	id := r.lastID
	c := commands.NewClient(commands.ClientConfig{ID: id, Addr: "127.0.0.1:50000", LocalAddr: "127.0.0.1:6379", Created: r.now, Kill: func() { r.killed[id] = true }})
	c.Change(func(s *commands.ClientState) { s.Proto = proto })
	r.clients[name] = c
	r.users.Enter(c)
	return c
}

// Do implements transcript.Player.
func (r *rig) Do(conn string, proto resp.Proto, args []string) (resp.Reply, error) {
	c := r.client(conn, proto)
	reply := r.run(c, args)
	if r.killed[c.ID()] || c.State().Closing {
		delete(r.clients, fmt.Sprint(conn, proto))
	}
	return transcript.Read(reply, proto)
}

// run does what a session does.
func (r *rig) run(c *commands.Client, args []string) resp.Reply {
	spec, refusal := r.Table.Resolve(args)
	switch {
	case spec == nil:
		return refusal
	case !c.State().Authenticated && spec.Flags&commands.NoAuth == 0 && !r.users.Open():
		return resp.Error("NOAUTH Authentication required.")
	}
	if j := c.Judge(); j != nil {
		if why, ok := j.Judge(spec, args); !ok {
			r.users.Denied(c, false, j.Name(), why)
			return resp.Error(why.Error(j.Name()))
		}
	}
	return r.Run(c, r.now.UnixMilli(), args)
}

// do sends one command over a connection and shows the reply in one line.
func (r *rig) do(conn, command string) string {
	r.t.Helper()
	reply, err := r.Do(conn, resp.RESP2, strings.Fields(command))
	if err != nil {
		r.t.Fatal(err)
	}
	return flat(reply)
}

func flat(r resp.Reply) string {
	switch r.Kind {
	case resp.NullKind, resp.NullArrayKind:
		return "nil"
	case resp.IntKind:
		return fmt.Sprint(r.Int)
	case resp.ArrayKind, resp.MapKind, resp.SetKind:
		texts := make([]string, len(r.Elems))
		for i, e := range r.Elems {
			texts[i] = flat(e)
		}
		return "[" + strings.Join(texts, " ") + "]"
	}
	return r.Str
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
