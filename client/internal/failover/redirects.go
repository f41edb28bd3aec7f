package failover

import (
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

	mu      sync.Mutex // guards targets
	targets map[string]*target
}

// follow takes the error of an attempt, and repeats that with send at the nodes that MOVED names.
func (r *redirects) follow(err error, send func(*target) error) error {
	for range maxRedirects {
		addr, moved := MovedTo(err)
		if !moved {
			break
		}
		err = send(r.target(addr))
	}
	return err
}

// MovedTo returns the address in a MOVED reply.
func MovedTo(err error) (addr string, moved bool) {
	addr, moved = redis.IsMovedError(err)
	return dialable(addr), moved && clusterError.MatchString(err.Error())
}

func (r *redirects) target(addr string) *target {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.targets[addr] == nil {
		r.targets[addr] = newTarget(r.monitor, addr, r.opt)
	}
	return r.targets[addr]
}

// dialable restores the IPv6 brackets that Cluster replies omit.
func dialable(addr string) string {
	if colon := strings.LastIndexByte(addr, ':'); colon > 0 {
		return net.JoinHostPort(strings.Trim(addr[:colon], "[]"), addr[colon+1:])
	}
	return addr
}
