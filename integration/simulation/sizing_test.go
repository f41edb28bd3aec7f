package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
)

func TestAdmittedConnectionsMayBlock(t *testing.T) {
	short.Skip(t)
	simulate(t, 1, "--groups 2 --maxmemory 8mb", func(t *testing.T, c *sim.Cluster) {
		n, keys := c.Nodes[0], keysOfGroups(2)
		expect(t, n, "LOCK held first 60000", ":...")
		for range 3000 {
			connect(t, n).send("BLPOP others 0")
		}
		settle()
		for _, line := range []string{
			"BLPOP " + keys[0] + " " + keys[1] + " 0", "ONCE session 1 0 BZPOPMIN empty 0", "XREAD BLOCK 0 STREAMS empty $",
			"CHANGES KEY empty FROM $ BLOCK 0", "LOCK held second 60000 WAIT 0", "RESERVE empty me PX 1000 BLOCK 0",
		} {
			block(t, n, line)
		}
		expect(t, n, "INFO clients", "...blocked_clients:3006...")
	})
}

// The data takes nearly all of maxmemory, and the history is written many times over.
func TestChangeHistoryDisplacesNoData(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		n := c.Nodes[0]
		client := connect(t, n)
		writeMegabyte(t, n, 0)
		rewrite := func(key string) (lagging *changeFeed) {
			lagging, current := followChanges(client, "PREFIX busy:"), followChanges(client, "PREFIX busy:")
			for range 45 {
				client.expect("SETRANGE busy:"+key+" 100000 x", ":100001")
				page, err := client.Do(strings.Fields(current.next())...)
				if err != nil || page.IsError() {
					t.Fatalf("a watcher that keeps up got %q (error: %v)", page.Str, err)
				}
				current.cursor = page.Elems[0].Str
			}
			time.Sleep(pressureTime) // gives eviction time to act
			return lagging
		}
		for i, policy := range []string{"allkeys-lru", "noeviction"} {
			setLimits(t, n, "maxmemory 1500kb maxmemory-policy "+policy)
			client.expect(rewrite(keysOfGroups(3)[i]).next(), "-COMPACTED ...")
			client.expect("DBSIZE", fmt.Sprint(":", 1001+i))
		}
		setLimits(t, n, "maxmemory 0")
		client.expect(rewrite("k").next()+" COUNT 1", "[...]")
	})
}

func TestSubscriptionsKeepWithinTheirMemory(t *testing.T) {
	simulate(t, 1, "--groups 2 --maxmemory 64mb", func(t *testing.T, c *sim.Cluster) {
		n, many := c.Nodes[0], "SUBSCRIBE"+strings.Repeat(" channel", 250_000)
		client := subscribe(t, n, "news")
		client.expect(many, "-OOM this node's subscriptions ...")
		expect(t, n, "PUBLISH channel lost", ":0")
		expect(t, n, "PUBLISH news kept", ":1")
		client.receive("[message news kept]")
		connect(t, n).send("MULTI", many, "PUBLISH channel lost", "EXEC").receive("OK", "QUEUED", "QUEUED", "[-OOM ... :0]")
	})
}
