package load

import (
	"fmt"
	"slices"
	"time"

	"coordd/bench/internal/runner"
	"coordd/resp"
)

// replyTimeout allows for a snapshot of ten million keys under load.
const replyTimeout = 3 * time.Minute

// Conn is a connection whose failures end the part. It is closed with the part at the latest.
type Conn struct {
	client *resp.Client
	b      *runner.B
}

// Dial connects to a server that speaks the Redis protocol.
func Dial(b *runner.B, addr string) *Conn {
	client, err := resp.Dial(b.Context(), addr)
	b.Check(err)
	client.Timeout = replyTimeout
	c := &Conn{client, b}
	b.Cleanup(c.Close)
	return c
}

// Close ends the connection.
func (c *Conn) Close() { _ = c.client.Close() }

// Send writes commands, and does not wait for their replies.
func (c *Conn) Send(commands ...[]string) {
	for _, args := range commands {
		c.b.Check(c.client.Send(args...))
	}
	c.b.Check(c.client.Flush())
}

// Receive returns the next reply, which must not be an error.
func (c *Conn) Receive() resp.Reply {
	reply, err := c.client.Receive()
	c.b.Check(err)
	if reply.IsError() {
		c.b.Fatal(reply.Str)
	}
	return reply
}

// Do is Send and Receive.
func (c *Conn) Do(args ...string) resp.Reply {
	c.Send(args)
	return c.Receive()
}

// Try sends a pipeline, and returns an error if a command has had no effect. A reply that is an
// error, nil or 0 would only look fast.
func (c *Conn) Try(commands ...[]string) (failure error) {
	missing := func(r resp.Reply) bool { return r.IsError() || r.Kind == resp.NullKind || r.Kind == resp.NullArrayKind }
	c.Send(commands...)
	for _, args := range commands {
		reply, err := c.client.Receive()
		c.b.Check(err)
		if missing(reply) || slices.ContainsFunc(reply.Elems, missing) || reply.Kind == resp.IntKind && reply.Int == 0 {
			failure = fmt.Errorf("%s replied %q", args[0], reply.Append(nil, resp.Wire))
		}
	}
	return failure
}

// Exchange is Try for commands that must have an effect.
func (c *Conn) Exchange(commands ...[]string) { c.b.Check(c.Try(commands...)) }

// Do sends a command on a connection of its own.
func Do(b *runner.B, addr string, args ...string) resp.Reply {
	c := Dial(b, addr)
	defer c.Close()
	return c.Do(args...)
}

// Fill sends the commands 0 to n-1 in pipelines. None may reply with an error.
func Fill(b *runner.B, addr string, n int, command func(i int) []string) {
	const maxCommands, maxBytes = 1000, 256 << 10 // of a pipeline
	c := Dial(b, addr)
	defer c.Close()
	for next := 0; next < n; {
		var pipeline [][]string
		for size := 0; next < n && len(pipeline) < maxCommands && size < maxBytes; next++ {
			args := command(next)
			pipeline = append(pipeline, args)
			for _, arg := range args {
				size += len(arg)
			}
		}
		c.Send(pipeline...)
		for range pipeline {
			c.Receive()
		}
	}
}

// Prepare is Fill for a list of commands.
func Prepare(b *runner.B, addr string, commands ...[]string) {
	Fill(b, addr, len(commands), func(i int) []string { return commands[i] })
}
