package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"coordd/cmd/coordd/internal/remote"
	"coordd/commands"
	"coordd/internal/retry"
	"coordd/resp"
)

// Dialer opens an authenticated connection. It is called concurrently, and again after a
// connection fails.
type Dialer func(context.Context) (*remote.Conn, error)

// Open dials a connection whose FUNCTION commands reach all groups. It is named with HELLO,
// which needs no permission.
func (d Dialer) Open(ctx context.Context) (*remote.Conn, error) {
	c, err := d(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := c.Call("HELLO", "2", "SETNAME", commands.ImportClientName); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// StandaloneAdvice is for users whose clients do not expect a Redis Cluster.
const StandaloneAdvice = "start coordd's nodes with --cluster-enabled no, or clients that detect a cluster will behave differently"

// ReportsCluster reports whether the node at c presents itself as part of a Redis Cluster.
func ReportsCluster(c *remote.Conn) bool {
	r, err := c.Call("INFO", "cluster")
	return err == nil && remote.ParseInfo(r.Str)["cluster_enabled"] == "1"
}

const outageLimit = time.Minute // how long a failing operation is retried

var outageBackoff = retry.Backoff{Min: 200 * time.Millisecond, Max: 200 * time.Millisecond}

// errUnavailable marks a failure that a retry may fix. The commands may have run.
var errUnavailable = errors.New("the cluster is unavailable")

// clusterConn is a connection to the cluster that is reopened after a failure.
type clusterConn struct {
	dial   Dialer
	client *remote.Conn
}

func (c *clusterConn) close() {
	if c.client != nil {
		c.client.Close()
		c.client = nil
	}
}

// retry runs op until it returns anything but errUnavailable, each time on a new connection.
func (c *clusterConn) retry(ctx context.Context, op func(repeated bool) error) error {
	var firstFailure time.Time
	for n := range outageBackoff.Attempts(ctx) {
		err := c.attempt(ctx, func() error { return op(n > 0) })
		firstFailure = cmp.Or(firstFailure, time.Now())
		if !errors.Is(err, errUnavailable) || time.Since(firstFailure) >= outageLimit {
			return err
		}
		c.close()
	}
	return context.Cause(ctx)
}

func (c *clusterConn) attempt(ctx context.Context, op func() error) (err error) {
	if c.client == nil {
		if c.client, err = c.dial.Open(ctx); err != nil {
			return fmt.Errorf("%w: %w", errUnavailable, err)
		}
	}
	return op()
}

// pipeline sends commands and returns their replies. Call it from retry.
func (c *clusterConn) pipeline(commands ...[]string) ([]resp.Reply, error) {
	return checkAvailable(c.client.Pipeline(commands))
}

// checkAvailable turns I/O errors and the replies of a failover into errUnavailable.
func checkAvailable(replies []resp.Reply, err error) ([]resp.Reply, error) {
	for _, r := range replies {
		if r.IsError() && retry.Failover.Matches(r.Str) {
			err = errors.New(r.Str)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errUnavailable, err)
	}
	return replies, nil
}

// execute is pipeline for commands that must all succeed. It returns the last reply.
func (c *clusterConn) execute(commands ...[]string) (last resp.Reply, err error) {
	replies, err := c.pipeline(commands...)
	if err != nil {
		return last, err
	}
	return replies[len(replies)-1], firstRefusal(commands, replies)
}

// transaction runs commands in MULTI, which keeps them in order when they are redirected.
func (c *clusterConn) transaction(commands ...[]string) ([]resp.Reply, error) {
	exec, err := c.execute(slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})...)
	if err == nil && len(exec.Elems) != len(commands) {
		return nil, errors.New("EXEC: unexpected reply")
	}
	return exec.Elems, cmp.Or(err, firstRefusal(commands, exec.Elems))
}

func firstRefusal(commands [][]string, replies []resp.Reply) error {
	if i := slices.IndexFunc(replies, resp.Reply.IsError); i >= 0 {
		return fmt.Errorf("%s: %s", commands[i][0], remote.Printable(replies[i].Str))
	}
	return nil
}

// do runs one idempotent command, with retries.
func (c *clusterConn) do(ctx context.Context, args ...string) (reply resp.Reply, err error) {
	err = c.retry(ctx, func(bool) error {
		reply, err = c.execute(args)
		return err
	})
	return reply, err
}

// inDatabase is retry with a database selected. SELECT is not pipelined: if it were
// refused, the commands after it would run in the wrong database.
func (c *clusterConn) inDatabase(ctx context.Context, db int, op func(repeated bool) error) error {
	return c.retry(ctx, func(repeated bool) error {
		if _, err := c.execute([]string{"SELECT", fmt.Sprint(db)}); err != nil {
			return err
		}
		return op(repeated)
	})
}

func refusedWith(r resp.Reply, prefix string) bool {
	return r.IsError() && strings.HasPrefix(r.Str, prefix)
}
