package testnode

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"coordd/commands/core"
	"coordd/resp"
)

// Conn is a client, with the bytes that it has received and not read yet.
type Conn struct {
	*core.Client
	Killed atomic.Bool

	mu    sync.Mutex // guards inbox
	inbox []byte
}

// NewConn returns a connection that belongs to no Node. It sets cfg.Push.
func NewConn(cfg core.ClientConfig, proto resp.Proto) *Conn {
	c, kill := &Conn{}, cfg.Kill
	cfg.Push, cfg.Kill = c.Receive, func() {
		c.Killed.Store(true)
		if kill != nil {
			kill()
		}
	}
	c.Client = core.NewClient(cfg)
	c.Change(func(s *core.ClientState) { s.Proto = proto })
	return c
}

// Receive appends to the unread bytes.
func (c *Conn) Receive(p []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inbox = append(c.inbox, p...)
}

// Take reads all unread bytes.
func (c *Conn) Take() (p []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p, c.inbox = c.inbox, nil
	return p
}

// Replies reads replies until none is left. It panics on a malformed one.
func (c *Conn) Replies(yield func(resp.Reply) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for more := true; more && len(c.inbox) > 0; {
		reply, n := parse(c.inbox)
		c.inbox = c.inbox[n:]
		more = yield(reply)
	}
}

func parse(p []byte) (resp.Reply, int) {
	reply, n, err := resp.Parse(p)
	if err != nil || n == 0 {
		panic(fmt.Sprintf("the reply %q does not parse: %v", p, err))
	}
	return reply, n
}

type connName struct {
	name  string
	proto resp.Proto
}

// Conn returns a named connection, which it opens on first use. IDs count from 1.
func (n *Node) Conn(name string, proto resp.Proto) *Conn {
	n.mu.Lock()
	c, open := n.conns[connName{name, proto}]
	if !open {
		n.lastID++
		c = NewConn(n.clientConfig(name, n.lastID), proto)
		n.conns[connName{name, proto}] = c
	}
	n.mu.Unlock()
	if !open {
		authenticated := n.cfg.Users.Open()
		c.Change(func(s *core.ClientState) { s.Authenticated = authenticated })
		n.cfg.Users.Enter(c.Client)
	}
	return c
}

func (n *Node) clientConfig(name string, id uint64) core.ClientConfig {
	cfg := core.ClientConfig{ID: id, Addr: "127.0.0.1:50000", LocalAddr: "127.0.0.1:6379", Created: n.Now(), Origin: "node"}
	if n.cfg.Addr != nil {
		cfg.Addr = n.cfg.Addr(name)
	}
	cfg.Kill = func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.killed = append(n.killed, id)
	}
	return cfg
}

// Disconnect forgets a named connection.
func (n *Node) Disconnect(name string, proto resp.Proto) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.conns, connName{name, proto})
}

// Killed returns the ID of the connection of each Client.Kill so far.
func (n *Node) Killed() []uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.killed)
}

// Clients returns the open connections, sorted by ID.
func (n *Node) Clients() (all []*core.Client) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.conns {
		all = append(all, c.Client)
	}
	slices.SortFunc(all, func(a, b *core.Client) int { return cmp.Compare(a.ID(), b.ID()) })
	return all
}

// Find returns the open connection with an ID, or nil.
func (n *Node) Find(id int64) *core.Client {
	for _, c := range n.Clients() {
		if c.ID() == uint64(id) {
			return c
		}
	}
	return nil
}

// Text shows a reply on one line.
func Text(r resp.Reply) string {
	switch r.Kind {
	case resp.NullKind, resp.NullArrayKind:
		return "nil"
	case resp.IntKind:
		return fmt.Sprint(r.Int)
	case resp.ArrayKind, resp.MapKind, resp.SetKind:
		texts := make([]string, len(r.Elems))
		for i, e := range r.Elems {
			texts[i] = Text(e)
		}
		return "[" + strings.Join(texts, " ") + "]"
	}
	return r.Str
}
