package load

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/resp"
	"coordd/ring"
)

// discoveryLag is how long a node may take to show a new leader.
const discoveryLag = 3 * time.Second

// discoveryKeys is enough keys to have some in every group.
const discoveryKeys = 24

// Discovery returns the crew of a Sentinel and a Cluster client. At any node that serves every slot itself,
// they must find masters that accept connections, call themselves masters, and together list all keys.
func Discovery() Crew {
	return &owners{requests: "discovery", newClient: func(c keyOwner) func() {
		var wrongSince time.Time
		written := false
		return func() {
			if !written {
				written = writeDiscoveryKeys(c)
				return
			}
			began := time.Now()
			replies, ok := c.pipeline([]string{"DBSIZE"}, []string{"SENTINEL", "MASTER", "mymaster"}, []string{"CLUSTER", "SLOTS"})
			var err error
			if ok && time.Since(began) < discoveryLag/2 {
				c.crew.answered.Add(1)
				err = errors.Join(checkSentinel(c.Workload, replies[1]), checkSlots(c.Workload, replies[2]))
			}
			switch {
			case err == nil:
				wrongSince = time.Time{}
				c.moveOn()
			case wrongSince.IsZero():
				wrongSince = time.Now()
			case began.Sub(wrongSince) > discoveryLag:
				c.Fault("discovery: node %d has served for %v, but %q", c.node+1, began.Sub(wrongSince), err)
				wrongSince = time.Time{}
			}
		}
	}}
}

func writeDiscoveryKeys(c keyOwner) bool {
	var writes [][]string
	for i := range discoveryKeys {
		writes = append(writes, []string{"SET", fmt.Sprint("discovery:", i), "v"})
	}
	_, ok := c.pipeline(writes...)
	return ok
}

func checkSentinel(w *Workload, master resp.Reply) error {
	if flags := field(master, "flags").Str; strings.Contains(flags, "_down") {
		return fmt.Errorf("SENTINEL gives its master the flags %s", flags)
	}
	host := field(master, "ip").Str
	role, answered, err := askMaster(w, host, field(master, "port").Str, "ROLE")
	switch {
	case err != nil:
		return fmt.Errorf("SENTINEL names %s: %w", host, err)
	case answered && role.Elems[0].Str != "master":
		return fmt.Errorf("SENTINEL names %s, whose role is %s", host, role.Elems[0].Str)
	}
	return nil
}

func checkSlots(w *Workload, ranges resp.Reply) error {
	var slots int64
	ports := map[string]string{} // of the masters, by host
	for _, r := range ranges.Elems {
		slots += r.Elems[1].Int - r.Elems[0].Int + 1
		master := r.Elems[2].Elems
		ports[master[0].Str] = strconv.FormatInt(master[1].Int, 10)
	}
	if slots != ring.Slots {
		return fmt.Errorf("CLUSTER SLOTS has masters for %d slots", slots)
	}
	keys := map[string]bool{}
	for _, host := range slices.Sorted(maps.Keys(ports)) {
		listed, answered, err := askMaster(w, host, ports[host], "KEYS", "discovery:*")
		if err != nil {
			return fmt.Errorf("CLUSTER SLOTS names %s: %w", host, err)
		}
		if !answered {
			return nil
		}
		for _, key := range listed.Elems {
			keys[key.Str] = true
		}
	}
	if len(keys) != discoveryKeys {
		return fmt.Errorf("the masters %v list %d of %d keys", ports, len(keys), discoveryKeys)
	}
	return nil
}

// askMaster returns an error if a node refuses the connection. A fault may keep it from answering.
func askMaster(w *Workload, host, port string, args ...string) (reply resp.Reply, answered bool, err error) {
	conn, err := w.Dial(net.JoinHostPort(host, port))
	if err != nil {
		return reply, false, err
	}
	defer conn.Close()
	conn.Timeout = discoveryLag / 4
	reply, err = conn.Do(args...)
	return reply, err == nil && !reply.IsError(), nil
}
