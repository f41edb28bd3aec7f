package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"coordd/cmd/coordd/internal/migrate"
	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/resputil"
	"coordd/internal/slots"
	"coordd/resp"
)

// errResharding ends an import. The shards' streams have no common order, so a key that
// moves could be deleted by its old shard after its new one has written it.
var errResharding = errors.New("slots are moving between the shards of the Redis Cluster; wait until that has finished")

// shard is a master of a Redis Cluster.
type shard struct {
	addr  string
	slots slots.Set
}

// topology is a Redis Cluster as the import first saw it. It does not change.
type topology struct {
	source Source
	shards []shard
	nodes  []string // masters and replicas
}

// isCluster needs no permission: HELLO stands in for a refused INFO.
func isCluster(c *remote.Conn) bool {
	if c.Info != nil {
		return cmp.Or(c.Info["redis_mode"], c.Info["server_mode"]) == "cluster"
	}
	r, _ := c.Call("HELLO", "2")
	return resputil.Field(r, "mode").Str == "cluster"
}

func readTopology(source Source, c *remote.Conn) (*topology, error) {
	r, err := c.Call("CLUSTER", "SLOTS")
	if err != nil {
		return nil, fmt.Errorf("listing the shards of the Redis Cluster: %w", err)
	}
	t := &topology{source: source}
	for _, row := range r.Elems {
		f := row.Elems // first slot, last slot, master, replicas
		if len(f) < 3 || f[0].Int < 0 || f[1].Int < f[0].Int || f[1].Int >= slots.Count ||
			slices.ContainsFunc(f[2:], func(node resp.Reply) bool { return len(node.Elems) < 2 }) {
			return nil, replyError{"CLUSTER SLOTS", "malformed reply"}
		}
		t.assign(slots.Range(uint16(f[0].Int), uint16(f[1].Int)), nodeAddr(f[2], c.Addr))
		for _, node := range f[2:] {
			if addr := nodeAddr(node, c.Addr); !slices.Contains(t.nodes, addr) {
				t.nodes = append(t.nodes, addr)
			}
		}
	}
	if len(t.shards) == 0 {
		return nil, fmt.Errorf("%s belongs to a Redis Cluster that has no slots assigned", c.Addr)
	}
	return t, nil
}

func (t *topology) assign(set slots.Set, master string) {
	i := slices.IndexFunc(t.shards, func(s shard) bool { return s.addr == master })
	if i < 0 {
		i, t.shards = len(t.shards), append(t.shards, shard{addr: master})
	}
	t.shards[i].slots = t.shards[i].slots.Union(set)
}

// nodeAddr reads a node of CLUSTER SLOTS. One without a host is on the host that was asked.
func nodeAddr(node resp.Reply, asked string) string {
	host, _, _ := net.SplitHostPort(asked)
	return net.JoinHostPort(cmp.Or(node.Elems[0].Str, host), strconv.FormatInt(node.Elems[1].Int, 10))
}

// dialer connects to the current master of s, which a failover may have replaced.
func (t *topology) dialer(s shard) migrate.Dialer {
	return func(ctx context.Context) (*remote.Conn, error) { return t.dial(ctx, s.slots) }
}

func (t *topology) dial(ctx context.Context, owned slots.Set) (*remote.Conn, error) {
	c, err := t.source.DialOther(ctx, t.nodes...)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	now, err := readTopology(t.source, c)
	if err != nil {
		return nil, err
	}
	for _, s := range now.shards {
		if s.slots.Intersect(owned).Len() > 0 {
			return t.source.DialOther(ctx, s.addr)
		}
	}
	return nil, fmt.Errorf("no master serves slots %v", owned)
}

// checkSlots returns errResharding unless the master at c serves exactly the slots owned and
// is neither sending nor receiving one. Only a node's own line shows slots in transit.
func checkSlots(ctx context.Context, c *conn, owned slots.Set) error {
	r, err := c.do(ctx, "CLUSTER", "NODES")
	if err != nil {
		return err
	}
	const flags, firstSlot = 2, 8
	for line := range strings.Lines(r.Str) {
		fields := strings.Fields(line)
		if len(fields) < firstSlot || !strings.Contains(fields[flags], "myself") {
			continue
		}
		if !strings.Contains(fields[flags], "master") {
			c.close()
			return networkError{errors.New("the shard's master has changed")}
		}
		if served, ok := parseSlots(fields[firstSlot:]); !ok || served != owned {
			return errResharding
		}
	}
	return nil
}

// parseSlots reads the slots and ranges of a line of CLUSTER NODES. It fails on a slot in transit.
func parseSlots(fields []string) (set slots.Set, ok bool) {
	for i, field := range fields {
		if !strings.Contains(field, "-") {
			fields[i] = field + "-" + field
		}
	}
	set, err := slots.Parse(strings.Join(fields, ","))
	return set, err == nil
}
