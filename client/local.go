package client

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/redis/go-redis/v9"
)

// localAddr names the embedded node in errors. It is never dialed.
const localAddr = "embedded:0"

var errNodeStopped = fmt.Errorf("the embedded node has stopped: %w", redis.ErrClosed)

// LocalNode is a node in this process: a *server.Server or a *servertest.Node.
type LocalNode interface {
	Dial(ctx context.Context, network, addr string) (net.Conn, error)
}

// DialLocal connects to an embedded node in process. The Client uses only that node, which
// forwards to the others, and applies each write once as described at [Client]. It needs no
// client port, and does not wait for a leader. ctx applies only to this call.
//
// Passwords and ACLs apply; cfg.TLS and cfg.Dialer must be nil. Once a server.Server has stopped,
// commands fail with an error that matches redis.ErrClosed. A stopped servertest.Node can be
// restarted, so commands wait for it.
func DialLocal(ctx context.Context, node LocalNode, cfg DialConfig) (*Client, error) {
	switch {
	case node == nil:
		return nil, errors.New("client: no node was given")
	case cfg.TLS != nil || cfg.Dialer != nil:
		return nil, errors.New("client: TLS and Dialer do not apply to an in-process connection")
	}
	var stopped <-chan struct{}
	if server, ok := node.(interface{ Done() <-chan struct{} }); ok {
		stopped = server.Done()
	}
	cfg.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		select {
		case <-stopped:
			return nil, errNodeStopped
		default:
			return node.Dial(ctx, network, addr)
		}
	}
	return cfg.connect(ctx, []string{localAddr}, true)
}
