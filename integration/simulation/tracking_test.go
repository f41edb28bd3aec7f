package simulation

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

func connectTracking(t *testing.T, n *cluster.Node, options string) *testConn {
	t.Helper()
	c := connect(t, n)
	c.send("HELLO 3", "CLIENT TRACKING ON "+options).receive("[server ...", "OK")
	return c
}

// A cachingConn keeps the numbers that it has read until they are invalidated.
type cachingConn struct {
	*testConn
	cache map[string]int
}

// do applies the invalidations that precede the command's reply.
func (c cachingConn) do(line string) resp.Reply {
	reply := c.expect(line, "...")
	for ; reply.Kind == resp.PushKind; reply = c.receive("...") {
		for _, key := range reply.Elems[1].Elems {
			delete(c.cache, key.Str)
		}
	}
	return reply
}

func (c cachingConn) get(key string) int {
	if _, cached := c.cache[key]; !cached {
		value, err := strconv.Atoi(c.do("GET " + key).Str)
		if err != nil {
			c.t.Fatal(err)
		}
		c.cache[key] = value
	}
	return c.cache[key]
}

// A writer sets four keys in order, again and again. When a client reads the last key, the values
// that it has cached for the others are no older, however replies and invalidations interleave.
func TestCachesAreNeverStale(t *testing.T) {
	short.Skip(t)
	for name, options := range map[string]string{"Default": "", "Broadcast": "BCAST"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
				const rounds = 150
				writer := connect(t, c.Leader(t))
				writer.expect("MSET k0 0 k1 0 k2 0 k3 0", "OK")
				done := make(chan bool, len(c.Nodes))
				for _, n := range c.Nodes {
					reader := cachingConn{connectTracking(t, n, options), map[string]int{}}
					go func() { // ends with the last round, or when the connection closes
						defer func() { done <- true }()
						for newest := 0; newest < rounds && !t.Failed(); {
							delete(reader.cache, "k3")
							values := []int{reader.get("k3"), reader.get("k2"), reader.get("k1"), reader.get("k0")}
							if newest = values[0]; !slices.IsSorted(values) {
								t.Errorf("%s: k3 to k0 are %v", n.Name, values)
							}
						}
					}()
				}
				for i := range 4 * rounds {
					writer.expect(fmt.Sprint("SET k", i%4, " ", i/4+1), "OK")
				}
				for range c.Nodes {
					<-done
				}
				c.RequireEqual(t, 1)
			})
		})
	}
}

func TestTrackingRedirected(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		listener, reader := connect(t, c.Nodes[0]), connect(t, c.Nodes[0])
		reader.expect(fmt.Sprint("CLIENT TRACKING ON REDIRECT ", listener.id()), "OK")
		listener.expect("SUBSCRIBE __redis__:invalidate", "[subscribe ...")
		reader.expect("GET k", "nil")
		expect(t, c.Nodes[1], "SET k v", "OK")
		listener.receive("[message __redis__:invalidate [k]]")
		reader.expect("GET k", "v")
	})
}

// A blocked reader gets one invalidation for the write that wakes it, and tracks the key from then on.
func TestTrackingAWaitingReader(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		n := c.Nodes[0]
		reader := connectTracking(t, n, "")
		for range 3 {
			reader.block("XREAD BLOCK 0 STREAMS s $")
			expect(t, n, "XADD s * f v", "...-...")
			reader.receive(">[invalidate [s]]", "[s ...")
			reader.expect("PING", "PONG")
			expect(t, n, "XADD s * f v", "...-...")
			reader.expect("PING", ">[invalidate [s]]", "PONG")
		}
	})
}

// A pop for a blocked client is that client's own write: NOLOOP hides it, but not from other clients.
func TestNoLoopOfAWaitingClient(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		const invalidated = ">[invalidate [l]]"
		n := c.Nodes[0]
		waiter, other := connectTracking(t, n, "BCAST NOLOOP"), connectTracking(t, n, "BCAST")
		waiter.block("BLPOP l 0")
		expect(t, n, "RPUSH l a", ":1")
		waiter.receive(invalidated, "[l a]")
		waiter.expect("PING", "PONG")
		expect(t, n, "RPUSH l b", ":1")
		waiter.expect("BLMOVE l m LEFT RIGHT 0", invalidated, "b")
		waiter.expect("PING", "PONG")
		other.receive(invalidated, invalidated, ">[invalidate [...]]") // the first push and its pop are one message
	})
}

// Lowering tracking-table-max-keys invalidates the excess keys at once.
func TestTrackingTableIsLimited(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		const keys, limit = 250, 7
		n := c.Nodes[0]
		expect(t, n, "CONFIG GET tracking-table-max-keys", "[tracking-table-max-keys 1000000]")
		reader := connectTracking(t, n, "")
		for i := range keys {
			reader.expect(fmt.Sprint("GET k", i), "nil")
		}
		expect(t, n, fmt.Sprint("CONFIG SET tracking-table-max-keys ", limit), "OK")
		reader.send("PING")
		invalidated := map[string]bool{}
		for range keys - limit {
			invalidated[formatReply(reader.receive(">[invalidate [k...]]"))] = true
		}
		reader.receive("PONG")
		if len(invalidated) != keys-limit {
			t.Errorf("%d keys were invalidated, want %d", len(invalidated), keys-limit)
		}
		expect(t, n, "INFO stats", fmt.Sprintf("...tracking_total_keys:%d\r...", limit))
	})
}
