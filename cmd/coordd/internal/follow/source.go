package follow

import (
	"context"
	"fmt"
	"net"

	"coordd/cmd/coordd/internal/remote"
)

// Source is the server to copy. Addr can hold a password, so messages never show it.
type Source struct {
	remote.Options
	Master string // if set, Addr lists Sentinels that monitor this master
}

// dial returns a connection to the data server.
func (s Source) dial(ctx context.Context) (*remote.Conn, error) {
	c, err := s.DialRedis(ctx)
	if err != nil || s.Master == "" {
		return c, err
	}
	r, err := c.Call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", s.Master)
	if err == nil && len(r.Elems) != 2 {
		err = fmt.Errorf("%s monitors no master named %q", c.Addr, s.Master)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return moveTo(c, net.JoinHostPort(r.Elems[0].Str, r.Elems[1].Str))
}

// moveTo replaces c with a connection to addr that has the same credentials.
func moveTo(c *remote.Conn, addr string) (*remote.Conn, error) {
	c.Close()
	return c.Node(addr)
}
