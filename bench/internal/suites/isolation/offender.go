package isolation

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// offender is the careless client. It may use many connections at once.
type offender struct {
	t        cluster.T
	addr     string
	leader   string
	httpAddr string
	redis    bool

	lease   string // that prepare has granted
	restart bool   // the mistake shows only after a restart

	mu   sync.Mutex      // guards seen
	seen map[string]bool // the kinds of replies
}

func dial(t cluster.T, addr string) *cluster.Client {
	c, err := cluster.Dial(addr)
	if err != nil {
		t.Fatalf("%v", err)
	}
	c.Timeout = 20 * time.Second
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// pipeline is encoded commands and their number.
type pipeline struct {
	bytes []byte
	count int
}

func command(args ...string) pipeline { return pipeline{resp.AppendCommand(nil, args...), 1} }

func (p pipeline) then(q pipeline) pipeline {
	return pipeline{append(slices.Clip(p.bytes), q.bytes...), p.count + q.count}
}

// each returns the commands that f makes for the numbers below n.
func each(n int, f func(i int) []string) (p pipeline) {
	for i := range n {
		p.bytes = resp.AppendCommand(p.bytes, f(i)...)
	}
	p.count = n
	return p
}

func repeated(n int, args ...string) pipeline { return each(n, func(int) []string { return args }) }

// send sends each pipeline on a connection of its own, all at once, and reads the replies.
func (o *offender) send(pipelines ...pipeline) {
	var clients sync.WaitGroup
	for _, p := range pipelines {
		c := dial(o.t, o.addr)
		clients.Go(func() {
			for part := range slices.Chunk(p.bytes, 1<<20) { // each has its own timeout
				_ = c.Write(part) // the reader sees the failure too
			}
		})
		clients.Go(func() {
			defer c.Close()
			for range p.count {
				reply, err := c.Receive()
				if o.note(reply, err); err != nil {
					return
				}
			}
		})
	}
	clients.Wait()
}

// sendUnread is send for clients that read nothing, and leave after four seconds.
func (o *offender) sendUnread(pipelines ...pipeline) {
	for _, p := range pipelines {
		c := dial(o.t, o.addr)
		defer c.Close()
		go c.Write(p.bytes) // ends with the connection
	}
	time.Sleep(4 * time.Second)
}

// leaveUnread sends a command on a new connection, and reads nothing after its reply.
func (o *offender) leaveUnread(p pipeline) {
	c := dial(o.t, o.addr)
	_ = c.Write(p.bytes) // the read sees the failure too
	o.note(c.Receive())
}

func (o *offender) note(reply resp.Reply, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if i := slices.IndexFunc(reply.Elems, resp.Reply.IsError); i >= 0 {
		reply = reply.Elems[i]
	}
	switch {
	case err != nil:
		o.seen["no reply"] = true
	case reply.IsError():
		o.seen["`"+strings.Fields(reply.Str)[0]+"`"] = true
	default:
		o.seen["replies"] = true
	}
}

func (o *offender) summary() string {
	return cmp.Or(strings.Join(slices.Sorted(maps.Keys(o.seen)), ", "), "-")
}
