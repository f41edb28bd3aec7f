package failover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/redis/go-redis/v9"

	"coordd/internal/minserver"
	"coordd/internal/retry"
)

// health ranks nodes.
type health uint8

const (
	silent    health = iota // dead, frozen or unreachable, or it refuses the login
	answering               // but it has no leader
	serving
)

var errNoLeader = errors.New("the node has no leader")

// checks are commands that show whether a node serves, best first. ROLE costs the leader
// nothing. The reads need the leader's confirmation. PING shows only that the node runs.
var checks = [][]any{{"ROLE"}, {"LEASE", "INFO", 1<<53 - 1}, {"DBSIZE"}, {"PING"}}

// probe asks one node about itself and its cluster, on a connection of its own. It is not safe
// for concurrent use.
type probe struct {
	cfg  Config
	addr string
	db   *redis.Client // nil while there is no connection
	conn *probeConn

	// A command that the node has refused is not sent again, to keep it out of ACL LOG.
	check               int // index into checks
	noSentinel, noNodes bool
}

// do sends a command. ctx must have a deadline.
func (p *probe) do(ctx context.Context, args ...any) *redis.Cmd {
	if p.db == nil {
		socket, err := p.cfg.Dial(ctx, p.addr)
		if err != nil {
			return redis.NewCmdResult(nil, err)
		}
		p.conn = &probeConn{Conn: socket}
		p.db = newSingleConn(p.cfg, 0, p.conn)
	}
	conn := p.conn
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	cmd := p.db.Do(ctx, args...)
	if err := cmd.Err(); err != nil && (!replied(err) || loginFailed(err)) {
		p.close()
	}
	return cmd
}

func (p *probe) close() {
	if p.db != nil {
		p.db.Close()
		p.conn.Close()
		p.db = nil
	}
}

func loginFailed(err error) bool {
	return hasPrefix(err, "NOAUTH", "WRONGPASS", "max number of clients")
}

// denied reports whether the user may not run a command.
func denied(err error) bool { return hasPrefix(err, "NOPERM") }

// blind reports whether the user may run no command that shows if the node has a leader.
func (p *probe) blind() bool { return p.check == len(checks)-1 }

// serves returns nil if the node can serve commands.
func (p *probe) serves(ctx context.Context) error {
	for {
		reply, err := p.do(ctx, checks[p.check]...).Result()
		switch role, _ := reply.([]any); {
		case denied(err) && !p.blind():
			p.check++
		case len(role) > 3 && role[0] == "slave" && role[3] != "connected":
			return errNoLeader
		case replied(err) && !loginFailed(err) && !IsReply(err, retry.Unavailable|retry.Unknown):
			return nil
		default:
			return err
		}
	}
}

// health returns the rank of the node and, unless it serves, the reason.
func (p *probe) health(ctx context.Context) (health, error) {
	if err := p.do(ctx, "HELLO").Err(); err != nil && (!replied(err) || loginFailed(err)) { // no ACL rule denies HELLO
		return silent, p.explain(ctx, err)
	}
	if err := p.serves(ctx); err != nil {
		return answering, p.explain(ctx, err)
	}
	return serving, nil
}

func (p *probe) explain(ctx context.Context, err error) error {
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() || !replied(err) && ctx.Err() != nil {
		err = errNoAnswer
	}
	return fmt.Errorf("%s: %w", p.addr, err)
}

// isTooOld reports whether the node says that it is older than the client needs.
func (p *probe) isTooOld(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, maxProbeTimeout)
	defer cancel()
	return errors.Is(minserver.Verdict(p.do(ctx, minserver.Probe).Err()), minserver.ErrTooOld)
}

// peers returns the addresses of the other nodes, or nil if the node does not tell. SENTINEL is
// asked first because CLUSTER NODES lists cluster ports, which see only a part of the keys.
func (p *probe) peers(ctx context.Context) []string {
	if !p.noSentinel {
		addrs, err := p.sentinels(ctx)
		if p.noSentinel = denied(err); !p.noSentinel {
			return addrs
		}
	}
	if p.noNodes {
		return nil
	}
	p.do(ctx, "HELLO", 2, "SETNAME", "coordd-tool") // or cluster-enabled no hides the nodes
	nodes, err := p.do(ctx, "CLUSTER", "NODES").Text()
	p.noNodes = denied(err)
	var addrs []string
	for line := range strings.Lines(nodes) {
		if fields := strings.Fields(line); len(fields) > 2 && !strings.Contains(fields[2], "myself") {
			addr, _, _ := strings.Cut(fields[1], "@")
			addrs = append(addrs, dialable(addr))
		}
	}
	return addrs
}

func (p *probe) sentinels(ctx context.Context) (addrs []string, err error) {
	masters, err := p.do(ctx, "SENTINEL", "MASTERS").Slice()
	if len(masters) == 0 {
		return nil, err
	}
	others, err := p.do(ctx, "SENTINEL", "SENTINELS", field(masters[0], "name")).Slice()
	for _, other := range others {
		addrs = append(addrs, net.JoinHostPort(field(other, "ip"), field(other, "port")))
	}
	return addrs, err
}

// field returns a value of a map in RESP2.
func field(reply any, name string) (value string) {
	pairs, _ := reply.([]any)
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i] == name {
			value, _ = pairs[i+1].(string)
		}
	}
	return value
}
