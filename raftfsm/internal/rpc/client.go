package rpc

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/peer"
)

type wireError string

func (e wireError) Error() string { return string(e) }

// NewError returns an error that errors.Is recognizes in another node's reply, if the reply
// starts or ends with its text.
func NewError(text string) error { return wireError(text) }

// callError is the failure of a call.
type callError struct{ error }

func (e callError) Unwrap() error { return e.error }

func (e callError) Is(target error) bool {
	text, ok := target.(wireError)
	return ok && (strings.HasPrefix(e.Error(), string(text)) || strings.HasSuffix(e.Error(), string(text)))
}

func result(body []byte, err error) ([]byte, error) {
	if err != nil {
		return nil, callError{err}
	}
	return body, nil
}

// Reason describes why a call failed, without the address and the same way each time.
func Reason(err error) string {
	var dial *net.OpError
	var slow net.Error
	switch {
	case errors.As(err, new(*net.DNSError)):
		return "the name does not resolve yet"
	case errors.Is(err, peer.ErrLost), errors.As(err, &slow) && slow.Timeout():
		return "no answer"
	case errors.As(err, &dial):
		return dial.Err.Error()
	}
	return err.Error()
}

// Reasons lists the Reason for each address, in order.
func Reasons(errs map[string]error) string {
	var reasons []string
	for _, addr := range slices.Sorted(maps.Keys(errs)) {
		reasons = append(reasons, addr+": "+Reason(errs[addr]))
	}
	return strings.Join(reasons, "; ")
}

// Dialer connects to other nodes.
type Dialer struct {
	Link *peer.Link
	Self func() peer.Identity
}

// Dial opens a stream of a group.
func (d Dialer) Dial(kind peer.Kind, group uint32, to cluster.Member, timeout time.Duration) (net.Conn, error) {
	return d.Link.Dial(to.PeerAddr, peer.Preamble{Kind: kind, Group: group, From: d.Self(), To: to.ID}, timeout)
}

// NewClient returns a client with connections of its own, so that it delays no other.
func (d Dialer) NewClient() Client { return Client{peer.NewCaller(d.Link, d.Self)} }

// Client sends requests. Any other node at a member's address refuses them, so that no node's
// answer counts as another's. A member without an ID stands for whichever node is at its address.
type Client struct{ caller *peer.Caller }

func addressee(m cluster.Member) peer.Addressee { return peer.Addressee{Addr: m.PeerAddr, Node: m.ID} }

// Go sends a request without blocking. done is called once, and must not block.
func (c Client) Go(to cluster.Member, v peer.Verb, body []byte, done func([]byte, error)) {
	c.caller.Go(addressee(to), v, body, func(b []byte, err error) { done(result(b, err)) })
}

// Notify sends a request and ignores the reply.
func (c Client) Notify(to cluster.Member, v peer.Verb, body []byte) {
	c.Go(to, v, body, func([]byte, error) {})
}

// Call waits for the reply for at most timeout.
func (c Client) Call(to cluster.Member, v peer.Verb, body []byte, timeout time.Duration) ([]byte, error) {
	return result(c.caller.Call(addressee(to), v, body, timeout))
}

// CallParts waits for the reply to a large request; see peer.Caller.CallParts.
func (c Client) CallParts(to cluster.Member, v peer.Verb, parts [][]byte) ([]byte, error) {
	return result(c.caller.CallParts(addressee(to), v, parts))
}

// CallWhile waits for the reply until ctx ends. If wanted is not nil it is polled meanwhile, at the
// pace of activity, and false ends the call with cluster.ErrNotLeader.
func (c Client) CallWhile(ctx context.Context, to cluster.Member, v peer.Verb, body []byte, activity *wait.Activity, wanted func() bool) ([]byte, error) {
	var reply struct {
		body []byte
		err  error
	}
	replied := make(chan struct{})
	c.Go(to, v, body, func(b []byte, err error) {
		reply.body, reply.err = b, err
		close(replied)
	})
	var slow <-chan time.Time
	if wanted != nil {
		slow = time.After(cluster.PollInterval)
	}
	select {
	case <-replied:
	case <-ctx.Done():
	case <-slow:
		activity.Poll(ctx, cluster.PollInterval, replied, func() bool { return !wait.IsClosed(replied) && wanted() })
	}
	if !wait.IsClosed(replied) {
		return nil, cmp.Or(ctx.Err(), cluster.ErrNotLeader)
	}
	return reply.body, reply.err
}

// Redial ends all connections, so that the next requests present this node's current identity.
func (c Client) Redial() { c.caller.Redial() }

// Close fails all pending and future requests.
func (c Client) Close() { c.caller.Close() }

// FanOut calls ask for all targets concurrently. The channel yields one result for each, and need
// not be drained.
func FanOut[T, R any](targets []T, ask func(T) R) <-chan R {
	results := make(chan R, len(targets))
	for _, target := range targets {
		go func() { results <- ask(target) }()
	}
	return results
}

// AdaptiveTimeout is short at first, so that a dead node is noticed quickly. It grows for a node
// that is far away or busy. The zero value is ready to use.
type AdaptiveTimeout struct{ last time.Duration }

const (
	minTimeout = 500 * time.Millisecond
	maxTimeout = 2 * time.Second
)

// Next returns the timeout for the next attempt.
func (a AdaptiveTimeout) Next() time.Duration { return min(max(2*a.last, minTimeout), maxTimeout) }

// Record takes the start of an attempt that has just succeeded or timed out.
func (a *AdaptiveTimeout) Record(began time.Time) { a.last = time.Since(began) }
