package follow

import (
	"context"
	"errors"
	"fmt"
	"net"

	"coordd/cmd/coordd/internal/remote"
)

// Source is the server to copy. Addr can hold a password, so messages never show it.
type Source struct {
	remote.Options
	Master string // if set, Addr lists Sentinels that monitor this master

	// The Sentinels' credentials, if they differ from the master's.
	SentinelUser, SentinelPasswordFile string
}

// dial returns a connection to the data server.
func (s Source) dial(ctx context.Context) (*remote.Conn, error) {
	if s.Master == "" {
		return s.DialRedis(ctx)
	}
	c, err := s.dialSentinel(ctx)
	if code := remote.Code(err); code == "NOAUTH" || code == "WRONGPASS" {
		// Not wrapped: the advice for the master's password does not apply.
		return nil, fmt.Errorf("logging in to Sentinel: %v; see --from-sentinel-user and --from-sentinel-password-file", err)
	}
	if err != nil {
		return nil, err
	}
	defer c.Close()
	r, err := c.Call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", s.Master)
	if errors.Is(err, remote.ErrUnknownCommand) {
		return nil, fmt.Errorf("%s is not a Sentinel: give Sentinel's port, by default 26379, or leave out --from-master", c.Addr)
	}
	if err != nil {
		return nil, err
	}
	if len(r.Elems) != 2 {
		return nil, fmt.Errorf("%s monitors no master named %q", c.Addr, s.Master)
	}
	return s.DialOther(ctx, net.JoinHostPort(r.Elems[0].Str, r.Elems[1].Str))
}

func (s Source) dialSentinel(ctx context.Context) (*remote.Conn, error) {
	if s.SentinelUser != "" || s.SentinelPasswordFile != "" {
		return s.WithLogin(s.SentinelUser, s.SentinelPasswordFile).DialRedis(ctx)
	}
	c, err := s.DialRedis(ctx)
	if remote.Code(err) == "WRONGPASS" { // a Sentinel without a password does not know the master's user
		return s.WithLogin("", "").DialRedis(ctx)
	}
	return c, err
}
