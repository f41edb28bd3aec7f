package simulation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"coordd/client"
	"coordd/integration/internal/sim"
	"coordd/internal/testing/simnet"
	"coordd/internal/testing/testrig/cluster"
)

// The lease and the member are in every pair of groups.
func TestOnlyAnExpiredLeaseLeavesARecord(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		awaitSpreadLeaders()
		conn := connect(t, c.Nodes[0])
		for i := range 24 {
			id, revoked := conn.expect("LEASE GRANT 2000", "...").Str, i%2 == 0
			pools := keysOfGroups(3)
			for _, pool := range pools {
				conn.expect(fmt.Sprintf("LEASE DO %s SADD %s%d a", id, pool, i), ":1")
			}
			want := "[a [weight 0 state expired ...]]"
			settle()
			if revoked {
				conn.expect("LEASE REVOKE "+id, "OK")
				want = "[]"
			}
			time.Sleep(3 * time.Second)
			for _, pool := range pools {
				conn.expect(fmt.Sprintf("PICKINFO %s%d FULL", pool, i), want)
			}
		}
	})
}

func TestDrainsRecordsAndAgesMoveWithTheirSlots(t *testing.T) {
	simulate(t, 3, "--groups 1 --replicas 1", func(t *testing.T, c *sim.Cluster) {
		conn := connect(t, c.Nodes[0])
		for _, key := range keysOfGroups(3) {
			conn.send("POOLDRAIN "+key+" a REASON why", "POOLFAIL "+key+" b sick", "LOCK "+key+"lock me 600000").receive(":1", ":1", ":...")
			conn.send("SADD "+key+"marked a b", "PICKMARK "+key+"marked a DOWN REASON slow").receive(":2", ":1")
		}
		time.Sleep(10 * time.Second) // the holders age
		reshardTo(t, c, 3)
		for _, key := range keysOfGroups(3) {
			conn.expect("SADD "+key+" a", ":1")
			conn.expect("PICKINFO "+key+" FULL", "[a [weight 1 state drained ... reason why ...] b [weight 0 state failed ... reason sick ...]]")
			conn.expect("PICKINFO "+key+"marked MARKED", "[a [weight 1 state down ... reason slow ...]]")
			conn.send("SREM "+key+"marked a", "POOLDECLARE "+key+"marked").receive(":1", ":0")
		}
		for cursor := ""; cursor != "0"; {
			page := conn.expect("LOCKSCAN 0"+cursor+" FULL", "...")
			cursor = page.Elems[0].Str
			if strings.Contains(formatReply(page), "age :-1") {
				t.Errorf("an age was lost: %s", formatReply(page))
			}
		}
	})
}

// backends answers for every member but "dead", with its name.
type backends struct{}

func (backends) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host == "dead" {
		return nil, &net.OpError{Op: "dial", Err: errors.New("connection refused")}
	}
	return &http.Response{Status: r.URL.Host, Body: io.NopCloser(strings.NewReader(""))}, nil
}

// pickers are the ways to pick that outlive the cluster.
var pickers = map[string]func(pool *client.Pool, report func(error)) func(context.Context) (string, error){
	"Transport":       pickByTransport(false),
	"Transport/Least": pickByTransport(true),
	"Pick": func(pool *client.Pool, report func(error)) func(context.Context) (string, error) {
		return func(ctx context.Context) (string, error) { return pool.WithFallback(report).Pick(ctx, "dead") }
	},
}

func pickByTransport(least bool) func(*client.Pool, func(error)) func(context.Context) (string, error) {
	return func(pool *client.Pool, report func(error)) func(context.Context) (string, error) {
		transport := client.NewTransport(pool, client.TransportConfig{Base: backends{}, Least: least, OnError: report, DownFor: time.Hour})
		return func(ctx context.Context) (string, error) {
			resp, err := transport.RoundTrip(httptest.NewRequestWithContext(ctx, "GET", "http://web/", nil))
			if err != nil {
				return "", err
			}
			return resp.Status, resp.Body.Close()
		}
	}
}

func TestPicksOutliveTheCluster(t *testing.T) {
	for name, newPicker := range pickers {
		for _, outage := range []string{"no quorum", "all dead", "all frozen"} {
			t.Run(name+"/"+outage, func(t *testing.T) {
				simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
					db := dialClient(t, c.Nodes[0], c.DialContext)
					defer time.Sleep(time.Minute) // abandoned picks must end before the simulation does
					defer db.Close()
					var reports atomic.Int64
					pick := newPicker(client.NewPool(db, "web"), func(err error) {
						if strings.Contains(err.Error(), "members last seen") {
							reports.Add(1)
						}
					})
					checkPicksInOutage(t, c, outage, pick)
					if n := reports.Load(); n != 1 {
						t.Errorf("the outage was reported %d times", n)
					}
				})
			})
		}
	}
}

func pauseLink(c *sim.Cluster, paused bool) func(*cluster.Node, cluster.T) {
	return func(n *cluster.Node, _ cluster.T) {
		c.Machines()[slices.Index(c.Nodes, n)].ChangeLink(func(l *simnet.Link) { l.Paused = paused })
	}
}

func checkPicksInOutage(t *testing.T, c *sim.Cluster, outage string, pick func(context.Context) (string, error)) {
	picks := func(n int, limit time.Duration) map[string]int {
		t.Helper()
		counts, began := map[string]int{}, time.Now()
		for range n {
			member, err := pick(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			counts[member]++
		}
		if took := time.Since(began); took > limit {
			t.Errorf("%d picks took %v", n, took)
		}
		return counts
	}
	conn := connect(t, c.Nodes[0])
	conn.expect("ZADD web 3 large 1 small 1 drained 1 marked 0 idle", ":5")
	picks(1, time.Second)
	time.Sleep(5 * time.Second) // the changes come while nobody picks
	conn.send("POOLDRAIN web drained", "PICKMARK web marked DOWN", "ZADD web 1 dead").receive(":1", ":1", ":1")
	time.Sleep(time.Second)

	stop, start := (*cluster.Node).Kill, (*cluster.Node).Start
	victims := c.Nodes
	switch outage {
	case "no quorum":
		victims = c.Nodes[1:]
	case "all frozen":
		// Node.Pause would also hold a write to the disk, and a node exits if that lasts 20 s.
		stop, start = pauseLink(c, true), pauseLink(c, false)
	}
	for _, n := range victims {
		stop(n, t)
	}
	impatient, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	_, _ = pick(impatient) // it must notice the outage for the others
	time.Sleep(750 * time.Millisecond)
	picks(10, 0) // a Transport finds the dead member
	for range 3 {
		if counts := picks(40, 0); !maps.Equal(counts, map[string]int{"large": 30, "small": 10}) {
			t.Errorf("during the outage: %v", counts)
		}
		time.Sleep(20 * time.Second)
	}

	for _, n := range victims {
		start(n, t)
	}
	time.Sleep(2 * failoverTime)
	picks(1, time.Second)
	time.Sleep(time.Second)
	conn = connect(t, c.Nodes[0])
	conn.send("DEL web", "ZADD web 1 new").receive(":1", ":1")
	if counts := picks(5, time.Second); counts["new"] != 5 {
		t.Errorf("after the outage: %v", counts)
	}
}
