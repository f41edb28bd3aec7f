package core

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"coordd/resp"
)

// DefaultUser is the user of a connection until it authenticates as another.
const DefaultUser = "default"

// Client is one connection as local commands see and change it. Its own session
// changes it; other connections read it at any time (CLIENT LIST), so all methods
// are safe for concurrent use.
type Client struct {
	id          uint64
	addr        string
	localAddr   string
	tls         bool
	created     time.Time
	origin      string
	buffers     func() (query, output int)
	fd          func() int
	push        func(p []byte)
	kill        func()
	disconnect  func() <-chan struct{}
	awaitPushed func()
	stream      io.Writer

	sentinelPort bool
	scope        Scope
	usedGroups   atomic.Uint64 // a GroupSet
	written      WrittenGroups

	seen    atomic.Int64 // the time of the client's last command, in Unix ms
	running atomic.Pointer[Spec]
	leaving atomic.Bool
	ended   atomic.Bool
	judge   atomic.Pointer[Judge] // nil: unrestricted

	mu    sync.Mutex // guards state
	state ClientState

	pushes pushes
}

// ClientConfig is what is known of a connection when it opens.
type ClientConfig struct {
	ID        uint64 // unique on this node, increasing
	Addr      string // host:port of the client
	LocalAddr string // host:port it has connected to
	TLS       bool   // the connection uses TLS
	Created   time.Time
	Origin    string // makes ID unique among all nodes and starts of nodes; "" where nothing is signed
	// Buffers reports how many bytes wait in the connection's buffers. It is called by
	// other connections; nil means nothing is known.
	Buffers func() (query, output int)
	// FD returns the file descriptor of the socket; nil means that there is none.
	FD func() int
	// Push sends bytes that the client has not asked for, and does not wait. It may keep
	// them. Kill ends the connection at once. Both are called from any goroutine; nil
	// does nothing.
	Push func(p []byte)
	Kill func()
	// Disconnect is what Client.Disconnect calls; nil means Kill.
	Disconnect func() <-chan struct{}
	// AwaitPushed returns when what Push was given has been sent; nil does nothing.
	AwaitPushed func()
	// Stream is what Client.Stream returns.
	Stream io.Writer
	// Authenticated says that no password is asked for.
	Authenticated bool
	// Scope is nil for a connection that sees the whole cluster.
	Scope Scope
	// SentinelPort says that it has connected to a port that answers only as a Redis Sentinel.
	SentinelPort bool
}

// StaleAfter is how long a READONLY client waits for a leader before it reads local,
// possibly stale, data.
const StaleAfter = 50 * time.Millisecond

// ClientState is the part of a Client that local commands change. It is copied by
// value.
type ClientState struct {
	Name          string // CLIENT SETNAME
	LibName       string // CLIENT SETINFO LIB-NAME
	LibVer        string // CLIENT SETINFO LIB-VER
	User          string // valid once Authenticated
	Authenticated bool
	DB            int
	Proto         resp.Proto // RESP2 or RESP3
	NoEvict       bool       // CLIENT NO-EVICT, remembered only
	NoTouch       bool       // CLIENT NO-TOUCH
	ReadOnly      bool       // READONLY: reads may be stale where no leader returns
	InMulti       bool       // between MULTI and EXEC
	Queued        int        // commands that wait for EXEC
	QueuedBytes   int        // the size of the queued commands
	Watched       int        // keys of WATCH
	Blocked       bool       // a command of it waits (BLPOP ...)
	Closing       bool       // the connection ends after the reply in progress
	Quiet         Quiet      // CLIENT REPLY
	Monitoring    bool       // MONITOR: it is shown what others send

	Channels, Patterns, Shards int // the numbers of subscriptions (SUBSCRIBE, PSUBSCRIBE, SSUBSCRIBE)
	Tracking                   Tracking
	Sync                       SyncOptions
}

// Tracking is what a client has asked for with CLIENT TRACKING.
type Tracking struct {
	On       bool  // receives invalidations
	Broken   bool  // the connection it redirected to has ended
	BCast    bool  // invalidations of all keys of some prefixes, whether read or not
	OptIn    bool  // invalidations only of keys read by the command after CLIENT CACHING YES
	OptOut   bool  // no invalidations of keys read by the command after CLIENT CACHING NO
	Caching  bool  // CLIENT CACHING was sent
	NoLoop   bool  // no invalidations of the client's own changes
	Redirect int64 // ID of the connection that receives the invalidations, or 0
}

// Subscribed reports whether messages may come at any time.
func (s *ClientState) Subscribed() bool { return s.Channels+s.Patterns+s.Shards > 0 }

// Listens reports whether the client is waiting for other clients, and so may be
// idle.
func (s *ClientState) Listens() bool { return s.Subscribed() || s.Monitoring }

// Told reports whether the client receives pushes caused by commands, including its
// own.
func (s *ClientState) Told() bool { return s.Subscribed() || s.Tracking.On }

// Quiet is whether a client wants replies.
type Quiet int8

// What CLIENT REPLY sets.
const (
	Loud        Quiet = iota // ON: it does
	QuietOff                 // OFF: it does not
	QuietForTwo              // SKIP: not this one, nor the next
	QuietForOne              // no reply to the next command
)

// NewClient makes the state of a connection that has just opened: RESP2,
// database 0.
func NewClient(c ClientConfig) *Client {
	client := &Client{
		id: c.ID, addr: c.Addr, localAddr: c.LocalAddr, tls: c.TLS, created: c.Created, origin: c.Origin,
		buffers: c.Buffers, fd: c.FD, push: c.Push, kill: c.Kill, awaitPushed: c.AwaitPushed, stream: c.Stream, scope: c.Scope,
		disconnect: c.Disconnect, sentinelPort: c.SentinelPort,
		state: ClientState{User: DefaultUser, Authenticated: c.Authenticated, Proto: resp.RESP2},
	}
	client.seen.Store(c.Created.UnixMilli())
	return client
}

// ID is the number of the connection, unique on this node.
func (c *Client) ID() uint64 { return c.id }

// Addr returns the client's host:port.
func (c *Client) Addr() string { return c.addr }

// LocalAddr returns the host:port that the client connected to.
func (c *Client) LocalAddr() string { return c.localAddr }

// TLS reports whether the client uses TLS, and so should be given TLS addresses.
func (c *Client) TLS() bool { return c.tls }

// OnSentinelPort reports whether the client should see a Redis Sentinel and nothing else.
// c may be nil, as the handlers of COMMAND allow.
func (c *Client) OnSentinelPort() bool { return c != nil && c.sentinelPort }

// Buffers is how many bytes wait in the connection's buffers.
func (c *Client) Buffers() (query, output int) {
	if c.buffers == nil {
		return 0, 0
	}
	return c.buffers()
}

// Created is when the connection was opened.
func (c *Client) Created() time.Time { return c.created }

// State returns a copy of the present state.
func (c *Client) State() ClientState {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state
}

// Change lets f change the state. What f keeps of a command's arguments it
// must clone. f must not call the Client.
func (c *Client) Change(f func(s *ClientState)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f(&c.state)
}

// Reset is RESET: as if just opened, except for the library's name and version.
// authenticated says that no password is asked for.
func (c *Client) Reset(authenticated bool) {
	c.Change(func(s *ClientState) {
		*s = ClientState{
			LibName: s.LibName, LibVer: s.LibVer,
			User: DefaultUser, Authenticated: authenticated, Proto: resp.RESP2,
		}
	})
}

// Judge returns the client's authorizer, or nil if it is unrestricted.
func (c *Client) Judge() Judge {
	if j := c.judge.Load(); j != nil {
		return *j
	}
	return nil
}

// SetJudge changes what the client may do, from its next command on.
func (c *Client) SetJudge(j Judge) {
	if j == nil {
		c.judge.Store(nil)
		return
	}
	c.judge.Store(&j)
}

// Proto is the protocol that the client speaks.
func (c *Client) Proto() resp.Proto {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state.Proto
}

// Kill ends the connection at once.
func (c *Client) Kill() {
	c.leaving.Store(true)
	if c.kill != nil {
		c.kill()
	}
}

// Disconnect ends the connection in good order: it gets the replies to its running commands, and the
// messages that were counted for it. The channel is closed when its waits and subscriptions have ended.
func (c *Client) Disconnect() <-chan struct{} {
	c.leaving.Store(true)
	if c.disconnect != nil {
		return c.disconnect()
	}
	c.Kill()
	ended := make(chan struct{})
	close(ended)
	return ended
}

// Leaving reports whether Kill or Disconnect was called.
func (c *Client) Leaving() bool { return c.leaving.Load() }

// Stream returns the writer through which an Exports command sends raw bytes ahead of its
// reply; resp.Several() is an empty reply. Writes wait for the client, and fail once it has
// stalled or disconnected.
func (c *Client) Stream() io.Writer { return c.stream }

// End marks the connection as closed.
func (c *Client) End() { c.ended.Store(true) }

// Ended reports whether End was called.
func (c *Client) Ended() bool { return c.ended.Load() }

// Seen notes that the client has sent something.
func (c *Client) Seen(now time.Time) { c.seen.Store(now.UnixMilli()) }

// Running notes the command that is being run.
func (c *Client) Running(s *Spec) {
	if c.running.Load() != s { // much cheaper than a store
		c.running.Store(s)
	}
}

// Line returns the connection's CLIENT LIST line in the format of Redis 7.4, without
// a line break. Fields for features that coordd lacks have their unused values.
func (c *Client) Line(now time.Time) string {
	s := c.State()
	query, output := c.Buffers()
	cmd := "NULL"
	if r := c.running.Load(); r != nil {
		cmd = r.Name
	}
	multi, redirect := -1, int64(-1)
	if s.InMulti {
		multi = s.Queued
	}
	if s.Tracking.On {
		redirect = s.Tracking.Redirect
	}
	// As in Redis, omem is the output beyond the first block: what output limits count.
	const replyBlock = 16 << 10
	fd, events, backlog := -1, "r", max(output-replyBlock, 0)
	if c.fd != nil {
		fd = c.fd()
	}
	if backlog > 0 {
		events = "rw"
	}
	return fmt.Sprintf("id=%d addr=%s laddr=%s fd=%d name=%s age=%d idle=%d flags=%s db=%d sub=%d psub=%d ssub=%d multi=%d watch=%d"+
		" qbuf=%d qbuf-free=0 argv-mem=0 multi-mem=%d rbs=0 rbp=0 obl=%d oll=%d omem=%d tot-mem=%d"+
		" events=%s cmd=%s user=%s redir=%d resp=%d lib-name=%s lib-ver=%s",
		c.id, c.addr, c.localAddr, fd, s.Name, int(now.Sub(c.created).Seconds()), (now.UnixMilli()-c.seen.Load())/1000,
		s.flags(), s.DB, s.Channels, s.Patterns, s.Shards, multi, s.Watched, query, s.QueuedBytes,
		output-backlog, (backlog+replyBlock-1)/replyBlock, backlog, query+output+s.QueuedBytes,
		events, cmd, s.User, redirect, s.Proto, s.LibName, s.LibVer)
}

// flags are the letters of CLIENT LIST, in Redis's order.
func (s ClientState) flags() string {
	letters := ""
	for _, f := range []struct {
		on     bool
		letter string
	}{{s.Monitoring, "O"}, {s.Subscribed(), "P"}, {s.InMulti, "x"}, {s.Blocked, "b"}, {s.Tracking.On, "t"}, {s.Tracking.Broken, "R"}, {s.Tracking.BCast, "B"}, {s.Closing, "c"}, {s.ReadOnly, "r"}, {s.NoEvict, "e"}, {s.NoTouch, "T"}} {
		if f.on {
			letters += f.letter
		}
	}
	if letters == "" {
		return "N"
	}
	return letters
}

// Author returns the ID in the log of one of the client's commands, which the
// session numbers from 1.
func (c *Client) Author(number uint64) string {
	return c.origin + "/" + strconv.FormatUint(c.id, 10) + "/" + strconv.FormatUint(number, 10)
}

// Wrote returns the number of the client's in-flight command that author identifies,
// or 0.
func (c *Client) Wrote(author string) (number uint64) {
	if author == "" || c.origin == "" || !strings.HasPrefix(author, c.origin) {
		return 0
	}
	id, command, _ := strings.Cut(strings.TrimPrefix(author[len(c.origin):], "/"), "/")
	if n, err := strconv.ParseUint(id, 10, 64); err != nil || n != c.id {
		return 0
	}
	number, _ = strconv.ParseUint(command, 10, 64)
	c.pushes.mu.Lock()
	defer c.pushes.mu.Unlock()
	if number <= c.pushes.answered {
		return 0 // already answered, with an unknown outcome
	}
	return number
}
