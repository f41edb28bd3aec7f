package follow

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"coordd/cmd/coordd/internal/migrate"
	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/retry"
	"coordd/resp"
)

const retryDelay = 250 * time.Millisecond

var (
	requestBackoff = retry.Backoff{Min: retryDelay, Max: retryDelay}
	linkBackoff    = retry.Backoff{Min: retryDelay, Max: 2 * time.Second}
)

// replyError is an error reply of either server.
type replyError struct{ command, text string }

// Error implements error.
func (e replyError) Error() string { return e.command + ": " + e.text }

// networkError is a failure to reach either server.
type networkError struct{ error }

// Unwrap returns the cause.
func (e networkError) Unwrap() error { return e.error }

// temporary reports whether a request that failed with err may succeed later.
func temporary(err error) bool {
	if reply, ok := errors.AsType[replyError](err); ok {
		return (retry.Failover | retry.Busy).Matches(reply.text)
	}
	return errors.As(err, new(networkError)) && !errors.Is(err, context.Canceled)
}

// conn is a connection that is dialed on demand, and again after a failure.
type conn struct {
	dial   migrate.Dialer
	pinned bool // do not follow MOVED
	client *remote.Conn
}

func (c *conn) close() {
	if c.client != nil {
		c.client.Close()
		c.client = nil
	}
}

// pipeline returns one reply per command, including error replies.
func (c *conn) pipeline(ctx context.Context, commands [][]string) ([]resp.Reply, error) {
	if c.client == nil {
		client, err := c.dial(ctx)
		if err != nil {
			return nil, networkError{err}
		}
		c.client = client
	}
	replies, err := c.send(commands)
	if err != nil {
		c.close()
		return nil, networkError{err}
	}
	return replies, nil
}

func (c *conn) send(commands [][]string) ([]resp.Reply, error) {
	if !c.pinned {
		return c.client.Pipeline(commands)
	}
	replies, err := c.client.Client.Pipeline(commands)
	return replies, c.client.Explain(err)
}

// all is pipeline for commands that must all succeed.
func (c *conn) all(ctx context.Context, commands ...[]string) ([]resp.Reply, error) {
	replies, err := c.pipeline(ctx, commands)
	if i := slices.IndexFunc(replies, resp.Reply.IsError); i >= 0 {
		return nil, replyError{commands[i][0], replies[i].Str}
	}
	return replies, err
}

func (c *conn) do(ctx context.Context, args ...string) (resp.Reply, error) {
	replies, err := c.all(ctx, args)
	if err != nil {
		return resp.Reply{}, err
	}
	return replies[0], nil
}

// request is a list of commands with SELECT inserted where the database changes.
type request struct {
	commands [][]string
	db       int
}

// add returns the index of the command's reply.
func (r *request) add(db int, args ...string) int {
	if len(r.commands) == 0 || db != r.db {
		r.commands, r.db = append(r.commands, []string{"SELECT", strconv.Itoa(db)}), db
	}
	r.commands = append(r.commands, args)
	return len(r.commands) - 1
}

func (r *request) transaction() [][]string {
	return slices.Concat([][]string{{"MULTI"}}, r.commands, [][]string{{"EXEC"}})
}

// integer parses a number that a server printed; anything else is 0.
func integer(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// unixMillis converts a reply to TIME.
func unixMillis(r resp.Reply) int64 {
	if len(r.Elems) != 2 {
		return 0
	}
	return integer(r.Elems[0].Str)*1000 + integer(r.Elems[1].Str)/1000
}
