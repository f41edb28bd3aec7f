package load

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"coordd/resp"
	"coordd/ring"
)

// discoveryLag is how long a node may take to show a new leader.
const discoveryLag = 3 * time.Second

// Discovery returns the crew that checks that Sentinel and Cluster clients find masters which accept
// connections, at any node that serves every slot itself.
func Discovery() Crew {
	return &owners{requests: "discovery", newClient: func(c keyOwner) func() {
		var wrongSince time.Time
		return func() {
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

func checkSentinel(w *Workload, master resp.Reply) error {
	if flags := field(master, "flags").Str; strings.Contains(flags, "_down") {
		return fmt.Errorf("SENTINEL gives its master the flags %s", flags)
	}
	return checkAccepts(w, "SENTINEL", field(master, "ip").Str, field(master, "port").Str)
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
	for host, port := range ports {
		if err := checkAccepts(w, "CLUSTER SLOTS", host, port); err != nil {
			return err
		}
	}
	return nil
}

func checkAccepts(w *Workload, source, host, port string) error {
	conn, err := w.Dial(net.JoinHostPort(host, port))
	if err != nil {
		return fmt.Errorf("%s names %s: %w", source, host, err)
	}
	return conn.Close()
}
