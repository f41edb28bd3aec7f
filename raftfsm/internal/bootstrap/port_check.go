package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"

	"coordd/internal/portkind"
	"coordd/raftfsm/peer"
)

// portCheck finds the join addresses that are other ports than peer ports. It probes an address in the
// background, once for as long as that accepts connections and answers no hello.
type portCheck struct {
	ctx     context.Context
	cancel  context.CancelFunc
	connect peer.DialFunc
	log     *slog.Logger
	probes  sync.WaitGroup

	mu     sync.Mutex       // guards probed
	probed map[string]error // nil unless the address is known to be wrong
}

func newPortCheck(ctx context.Context, connect peer.DialFunc, log *slog.Logger) *portCheck {
	c := &portCheck{connect: connect, log: log, probed: map[string]error{}}
	c.ctx, c.cancel = context.WithCancel(ctx)
	return c
}

// explain replaces the errors of the addresses that are known to be wrong.
func (c *portCheck) explain(silent map[string]error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for addr, err := range silent {
		failed, isNetwork := errors.AsType[*net.OpError](err)
		switch wrong, probed := c.probed[addr]; {
		case isNetwork && failed.Op == "dial":
			delete(c.probed, addr)
		case !probed:
			c.probed[addr] = nil
			c.probes.Go(func() { c.probe(addr) })
		case wrong != nil:
			silent[addr] = wrong
		}
	}
}

func (c *portCheck) probe(addr string) {
	kind := portkind.Identify(c.ctx, c.connect, addr)
	if kind == portkind.Unknown || kind == portkind.Peer {
		return
	}
	wrong := fmt.Errorf("this is %s, but join needs the peer port, by default the client port plus 10000", kind)
	c.log.Warn(addr + ": " + wrong.Error())
	c.mu.Lock()
	defer c.mu.Unlock()
	c.probed[addr] = wrong
}

func (c *portCheck) stop() {
	c.cancel()
	c.probes.Wait()
}
