package failover

import (
	"context"
	"net"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"
)

const maxRedirects = 8

// redirects follows the MOVED replies of nodes that run with redirect yes.
type redirects struct {
	monitor *Monitor
	opt     redis.Options

	mu    sync.Mutex // guards pools
	pools map[string]*redis.Client
}

// follow sends cmd with process, and then to the nodes that MOVED names.
func (r *redirects) follow(ctx context.Context, cmd redis.Cmder, process redis.ProcessHook) error {
	err := process(ctx, cmd)
	for range maxRedirects {
		addr, moved := redis.IsMovedError(err)
		if !moved {
			break
		}
		pool := r.pool(dialable(addr))
		if pool == nil {
			return redis.ErrClosed
		}
		err = pool.Process(ctx, cmd)
	}
	cmd.SetErr(err)
	return err
}

// pool returns the connections to addr, or nil after close.
func (r *redirects) pool(addr string) *redis.Client {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.monitor.ctx.Err() != nil {
		return nil
	}
	if r.pools == nil {
		r.pools = map[string]*redis.Client{}
	}
	if r.pools[addr] == nil {
		r.pools[addr] = newPool(r.opt, func(ctx context.Context) (net.Conn, error) {
			return r.monitor.current().connect(ctx, r.monitor.cfg, addr)
		})
	}
	return r.pools[addr]
}

func (r *redirects) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, pool := range r.pools {
		pool.Close()
	}
}

// dialable restores the IPv6 brackets that Cluster replies omit.
func dialable(addr string) string {
	if colon := strings.LastIndexByte(addr, ':'); colon > 0 {
		return net.JoinHostPort(strings.Trim(addr[:colon], "[]"), addr[colon+1:])
	}
	return addr
}
