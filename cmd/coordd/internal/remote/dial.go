package remote

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"syscall"
	"time"

	"coordd/internal/features"
	"coordd/internal/minserver"
	"coordd/resp"
)

// nextAddrDelay is how long an address may stay silent before the next is tried as well.
// A frozen process still accepts connections.
const nextAddrDelay = 500 * time.Millisecond

// Dial logs in to the first coordd node that answers, and fails if that is too old. The connection
// is closed when ctx ends, which interrupts any call.
func (o *Options) Dial(ctx context.Context) (*Conn, error) {
	c, err := o.DialAnyVersion(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.checkVersion(); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *Conn) checkVersion() error {
	_, refusal := c.Call(minserver.Probe)
	err := minserver.Verdict(refusal)
	switch {
	case err == nil:
		return c.checkFeatureVersion()
	case !errors.Is(err, minserver.ErrTooOld):
		return err
	case c.isSentinelPort(): // it knows only Sentinel's commands, and the refusal says so
		return refusal
	}
	return fmt.Errorf("%s: %w", c.Addr, err)
}

// checkFeatureVersion refuses a cluster that is held below the version of minserver.Probe. INFO also shows a lower
// version while a node replays its log, so the server decides, by whether it would queue that command.
func (c *Conn) checkFeatureVersion() error {
	if version, err := strconv.Atoi(c.Info["feature_version"]); err != nil || version >= features.Oldest {
		return nil
	}
	replies, err := c.exchange([][]string{{"MULTI"}, {minserver.Probe, "coordd:version-check", "id"}, {"DISCARD"}})
	if err != nil {
		return err
	}
	if _, need, isHeld := strings.Cut(replies[1].Str, "requires cluster feature version"); isHeld {
		return fmt.Errorf("%s: this command requires cluster feature version%s", c.Addr, Printable(need))
	}
	if strings.HasPrefix(replies[1].Str, "CLUSTERDOWN") {
		return fmt.Errorf("%s reports feature version %s, and has no leader to raise it; this command requires version %d",
			c.Addr, c.Info["feature_version"], features.Oldest)
	}
	return nil
}

func (c *Conn) isSentinelPort() bool { return c.Info["redis_mode"] == "sentinel" }

// DialAnyVersion is Dial for the commands that prepare and follow an upgrade.
func (o *Options) DialAnyVersion(ctx context.Context) (*Conn, error) {
	c, err := o.DialRedis(ctx)
	if err != nil {
		return nil, err
	}
	if version := c.Info["redis_version"]; version != "" && c.Info["coordd_version"] == "" {
		c.Close()
		return nil, fmt.Errorf("%s is not coordd: it reports Redis %s", c.Addr, Printable(version))
	}
	return c, nil
}

// DialRedis is Dial for any server that speaks the Redis protocol.
func (o *Options) DialRedis(ctx context.Context) (*Conn, error) {
	endpoints, err := o.endpoints()
	if err != nil {
		return nil, err
	}
	c, err := dialFirst(ctx, endpoints)
	return c, o.withLocalHint(err)
}

func (o *Options) withLocalHint(err error) error {
	if errors.Is(err, syscall.ECONNREFUSED) && o.usesDefaultAddr() {
		return fmt.Errorf("%w; to reach coordd local, add its address, as in coordd status --addr %s:%s", err, defaultHost, LocalPort)
	}
	return err
}

// DialOther is DialRedis for servers that were discovered. It logs in to the first of addrs
// that answers, with the credentials and TLS options of o's first address.
func (o *Options) DialOther(ctx context.Context, addrs ...string) (*Conn, error) {
	given, err := o.endpoints()
	if err != nil {
		return nil, err
	}
	others := make([]endpoint, len(addrs))
	for i, addr := range addrs {
		others[i] = given[0]
		others[i].addr = addr
	}
	return dialFirst(ctx, others)
}

func dialFirst(ctx context.Context, endpoints []endpoint) (*Conn, error) {
	type result struct {
		conn *Conn
		err  error
	}
	results := make(chan result)
	attempts, cancel := context.WithCancel(ctx)
	defer cancel()
	attempt := func(e endpoint) {
		c, err := e.dial(attempts)
		select {
		case results <- result{c, err}:
		case <-attempts.Done():
			if err == nil {
				c.Close()
			}
		}
	}
	var errs []error
	for next := 0; len(errs) < len(endpoints); next++ {
		if next < len(endpoints) {
			go attempt(endpoints[next])
		}
		select {
		case r := <-results:
			if r.err == nil {
				r.conn.stopWatching()
				r.conn.closeWith(ctx)
				return r.conn, nil
			}
			errs = append(errs, r.err)
		case <-time.After(nextAddrDelay):
		case <-ctx.Done():
			return nil, interrupted(ctx)
		}
	}
	return nil, errors.Join(errs...)
}

func (e endpoint) dial(ctx context.Context) (*Conn, error) {
	nc, err := e.connect(ctx)
	if ctx.Err() != nil && err != nil {
		return nil, interrupted(ctx)
	}
	if err != nil {
		return nil, e.explainPort(ctx, err)
	}
	c := &Conn{Client: resp.NewClient(nc), Addr: e.addr, endpoint: e, others: map[string]*Conn{}}
	c.Timeout = e.timeout
	c.closeWith(ctx)
	if err := c.login(); err != nil {
		c.Close()
		return nil, e.explainPort(ctx, e.withTLSHint(err))
	}
	return c, nil
}

func (e endpoint) connect(ctx context.Context) (net.Conn, error) {
	if e.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, e.timeout)
		defer cancel()
	}
	nc, err := new(net.Dialer).DialContext(ctx, "tcp", e.addr)
	if err != nil {
		return nil, fmt.Errorf("cannot connect to %s: %w", e.addr, rootCause(err))
	}
	if e.tls == nil {
		return nc, nil
	}
	config := e.tls.Clone()
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(e.addr)
		if net.ParseIP(config.ServerName).IsUnspecified() { // a node's own COORDD_ADDR, as in a container
			config.ServerName = "localhost"
		}
	}
	secure := tls.Client(nc, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		nc.Close()
		return nil, fmt.Errorf("TLS handshake with %s failed: %w (%s)", e.addr, rootCause(err), handshakeHint(err))
	}
	return secure, nil
}

// login authenticates and fills c.Info.
func (c *Conn) login() error {
	var err error
	if e := c.endpoint; e.user != "" {
		_, err = c.Call("AUTH", e.user, e.password)
	} else if e.password != "" {
		_, err = c.Call("AUTH", e.password)
	}
	// Like redis-cli, carry on if the server needs no password.
	if err != nil && !strings.Contains(err.Error(), "without any password configured") {
		return err
	}
	reply, err := c.Call("INFO", "server")
	if code := Code(err); code == "NOPERM" || code == "LOADING" || isUnknownCommand(reply) {
		return nil
	}
	c.Info = ParseInfo(reply.Str)
	return err
}

// ParseInfo returns the fields of an INFO reply.
func ParseInfo(text string) map[string]string {
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			fields[name] = value
		}
	}
	return fields
}
