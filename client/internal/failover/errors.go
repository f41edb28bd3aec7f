package failover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"coordd/internal/retry"
)

// ErrUnknownOutcome marks the error of a write that ran once or not at all.
var ErrUnknownOutcome = errors.New("client: the command may or may not have run")

// errLeft is wrapped by the errors of connections that the Monitor has closed.
var errLeft = errors.New("the client closed the connection")

// UnknownOutcome adds ErrUnknownOutcome to err.
func UnknownOutcome(err error) error { return fmt.Errorf("%w (%w)", err, ErrUnknownOutcome) }

// IsReply reports whether err is an error reply of one of the given kinds.
func IsReply(err error, kinds retry.Kind) bool {
	reply, ok := errors.AsType[redis.Error](err)
	return ok && kinds.Matches(reply.Error())
}

// SafeToRetry reports whether err is temporary and the command did not run.
func SafeToRetry(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "dial"
	}
	return errors.Is(err, redis.ErrPoolTimeout) || errors.Is(err, errFull) || IsReply(err, retry.Unavailable)
}

func replied(err error) bool {
	_, ok := errors.AsType[redis.Error](err)
	return ok
}

func hasPrefix(err error, prefixes ...string) bool {
	return err != nil && slices.ContainsFunc(prefixes, func(prefix string) bool { return redis.HasErrorPrefix(err, prefix) })
}

// connectionFailed reports whether err is an I/O error. go-redis returns the error of a context alone
// only before it sends a command. Afterwards that comes with the socket's timeout.
func connectionFailed(err error) bool {
	_, network := errors.AsType[net.Error](err)
	unsent := errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, os.ErrDeadlineExceeded)
	return network && !unsent ||
		errors.Is(err, errLeft) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// pinned reports whether err comes from a redis.Tx or redis.Conn whose connection has failed.
// These never get another one. go-redis does not export the error's type.
func pinned(err error) bool { return strings.HasPrefix(err.Error(), "redis: Conn is in a bad state") }

// LacksMemoryForOnce reports whether a command did not run because the cluster has no memory for its ONCE.
func LacksMemoryForOnce(err error) bool { return hasPrefix(err, "OOM ONCE") }

func onceFull(err error) bool { return hasPrefix(err, "OOM ONCE records") }

// isCommandResult reports whether err is the command's own reply to a request with ONCE. Other
// errors say nothing about earlier attempts.
func isCommandResult(err error) bool {
	return replied(err) && !IsReply(err, retry.Failover|retry.Busy) &&
		!hasPrefix(err, "NOAUTH", "WRONGPASS", "NOPERM", "EXECABORT", "STALE")
}
