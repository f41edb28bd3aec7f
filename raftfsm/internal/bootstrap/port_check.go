package bootstrap

import (
	"context"
	"errors"
	"fmt"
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
	probes  sync.WaitGroup

	mu    sync.Mutex // guards kinds
	kinds map[string]portkind.Kind
}

func newPortCheck(ctx context.Context, connect peer.DialFunc) *portCheck {
	c := &portCheck{connect: connect, kinds: map[string]portkind.Kind{}}
	c.ctx, c.cancel = context.WithCancel(ctx)
	return c
}

// explain replaces the errors of the addresses that are known to be wrong.
func (c *portCheck) explain(silent map[string]error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for addr, err := range silent {
		failed, isNetwork := errors.AsType[*net.OpError](err)
		switch kind, probed := c.kinds[addr]; {
		case isNetwork && failed.Op == "dial":
			delete(c.kinds, addr)
		case !probed:
			c.kinds[addr] = portkind.Unknown
			c.probes.Go(func() { c.probe(addr) })
		case kind != portkind.Unknown && kind != portkind.Peer:
			silent[addr] = fmt.Errorf("this is %s, but join needs the peer port, by default the client port plus 10000", kind)
		}
	}
}

func (c *portCheck) probe(addr string) {
	kind := portkind.Identify(c.ctx, c.connect, addr)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.kinds[addr] = kind
}

func (c *portCheck) stop() {
	c.cancel()
	c.probes.Wait()
}
