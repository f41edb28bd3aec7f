//go:build !linux

package arrival

import (
	"net"
	"time"
)

// sweeper has no sockets to watch: this platform does not timestamp TCP input.
type sweeper struct{}

func (*sweeper) sweep(int64, time.Duration) {}

// Listen returns ln. Its connections are ordered by the time they are read.
func (o *Order) Listen(ln net.Listener, _ bool) (net.Listener, error) { return ln, nil }
