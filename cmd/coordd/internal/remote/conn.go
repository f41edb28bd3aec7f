package remote

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"coordd/resp"
)

// maxRedirects bounds how often one command follows MOVED.
const maxRedirects = 16

// Conn is an authenticated RESP2 connection. It is not safe for concurrent use. The
// embedded client gives raw access, whose errors Explain makes presentable.
type Conn struct {
	*resp.Client
	Addr string            // HOST:PORT
	Info map[string]string // the server section of INFO; nil if the server refused it

	// WhileWaiting, if set, runs in a goroutine for each request. Its context ends with the reply.
	WhileWaiting func(context.Context)

	endpoint     endpoint
	ctx          context.Context
	stopWatching func() bool
	db           string           // the last SELECT through Call or Pipeline
	others       map[string]*Conn // targets of MOVED, by address
	readOnly     bool             // AllowStaleReads has succeeded
}

func (c *Conn) closeWith(ctx context.Context) {
	c.ctx = ctx
	c.stopWatching = context.AfterFunc(ctx, func() { c.Client.Close() })
}

// Close closes the connection and those that redirects opened.
func (c *Conn) Close() error {
	c.stopWatching()
	for _, other := range c.others {
		other.Close()
	}
	return c.Client.Close()
}

// Call runs one command, following MOVED. An error reply is also returned as a *ReplyError.
func (c *Conn) Call(args ...string) (resp.Reply, error) {
	replies, err := c.Pipeline([][]string{args})
	if err != nil {
		return resp.Reply{}, err
	}
	return replies[0], c.Check(replies[0])
}

// Pipeline sends commands together and returns their replies, error replies included.
// Commands that get MOVED are sent again to the node named, in their order and database.
// A transaction is sent again as a whole, so MULTI and its EXEC must be in one call.
func (c *Conn) Pipeline(commands [][]string) ([]resp.Reply, error) {
	db := c.db
	replies, err := c.exchange(commands)
	if err != nil {
		return nil, err
	}
	for range maxRedirects {
		batches := redirected(commands, replies, db)
		if len(batches) == 0 {
			break
		}
		for _, b := range batches {
			if err := c.resend(b, commands, replies); err != nil {
				return nil, err
			}
		}
	}
	return replies, nil
}

func (c *Conn) exchange(commands [][]string) ([]resp.Reply, error) {
	if c.WhileWaiting != nil {
		waiting, answered := context.WithCancel(c.ctx)
		defer answered()
		go c.WhileWaiting(waiting)
	}
	replies, err := c.Client.Pipeline(commands)
	if err != nil {
		return nil, c.Explain(err)
	}
	for i, args := range commands {
		c.db = selected(c.db, args, replies[i])
	}
	return replies, nil
}

// selected returns the database after a command. "" stands for database 0.
func selected(db string, args []string, reply resp.Reply) string {
	if len(args) == 2 && strings.EqualFold(args[0], "SELECT") && !reply.IsError() {
		return strings.TrimLeft(args[1], "0")
	}
	return db
}

// redirect lists the commands of a pipeline that belong to one node and database.
type redirect struct {
	addr, db string
	indexes  []int
}

// redirected groups the commands that got MOVED. The pipeline began in database db.
func redirected(commands [][]string, replies []resp.Reply, db string) []*redirect {
	var batches []*redirect
	for start, end := 0, 0; start < len(commands); start = end {
		end = start + 1
		for strings.EqualFold(commands[start][0], "MULTI") && end < len(commands) && !strings.EqualFold(commands[end-1][0], "EXEC") {
			end++
		}
		if addr := movedTo(replies[start:end]); addr != "" {
			at := slices.IndexFunc(batches, func(b *redirect) bool { return b.addr == addr && b.db == db })
			if at < 0 {
				at, batches = len(batches), append(batches, &redirect{addr: addr, db: db})
			}
			for i := start; i < end; i++ {
				batches[at].indexes = append(batches[at].indexes, i)
			}
		}
		db = selected(db, commands[start], replies[start])
	}
	return batches
}

// movedTo returns the address in the first MOVED among replies, or "".
func movedTo(replies []resp.Reply) string {
	for _, r := range replies {
		if r.IsError() && strings.HasPrefix(r.Str, "MOVED ") {
			return r.Str[strings.LastIndexByte(r.Str, ' ')+1:]
		}
	}
	return ""
}

// resend runs the commands of b and replaces their replies.
func (c *Conn) resend(b *redirect, commands [][]string, replies []resp.Reply) error {
	target, err := c.Node(b.addr)
	if err != nil {
		return err
	}
	if target.db != b.db {
		if _, err := target.Call("SELECT", cmp.Or(b.db, "0")); err != nil {
			return err
		}
	}
	batch := make([][]string, len(b.indexes))
	for i, index := range b.indexes {
		batch[i] = commands[index]
	}
	again, err := target.exchange(batch)
	for i, reply := range again {
		replies[b.indexes[i]] = reply
	}
	return err
}

// Node returns a connection to another node with the same credentials. It belongs to c.
func (c *Conn) Node(addr string) (*Conn, error) {
	addr = dialable(addr)
	if c.others[addr] == nil {
		e := c.endpoint
		e.addr = addr
		other, err := e.dial(c.ctx)
		if err != nil {
			return nil, err
		}
		c.others[addr] = other
	}
	return c.others[addr], nil
}
