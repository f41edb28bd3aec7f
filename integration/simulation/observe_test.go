package simulation

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
)

func TestCommandStatistics(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		client := connect(t, c.Nodes[0])
		repeat(t, client.node, 10, "SET k x", "OK")
		client.expect("INCR k", "-ERR ...")
		client.expect("INFO commandstats", "...cmdstat_incr:calls=1,...rejected_calls=0,failed_calls=1...cmdstat_set:calls=10,usec=...")
		client.expect("INFO errorstats", "...errorstat_ERR:count=1\r...")
		client.expect("INFO latencystats", "...latency_percentiles_usec_set:p50=...")
		client.send("MULTI", "INCR k", "LPUSH k v", "EXEC").receive("OK", "QUEUED", "QUEUED", "[-ERR ... -WRONGTYPE ...]")
		client.expect("INFO commandstats", "...cmdstat_incr:calls=2,...rejected_calls=0,failed_calls=2...")
		client.expect("INFO errorstats", "...errorstat_ERR:count=2\r...errorstat_WRONGTYPE:count=1\r...")
		client.expect("CONFIG SET slowlog-log-slower-than 0 latency-monitor-threshold 1", "OK")
		client.expect("SET slow v", "OK")
		client.expect("SLOWLOG GET 1", "[[... [SET slow v] ...]]")
		client.expect("CONFIG RESETSTAT", "OK")
		if info := client.expect("INFO commandstats", "...").Str; strings.Contains(info, "cmdstat_set:") {
			t.Errorf("after RESETSTAT:\n%s", info)
		}
	})
}

func TestMonitorPauseAndKill(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		const pause = 200 * time.Millisecond
		n := c.Nodes[0]
		monitor, client := connect(t, n), connect(t, n)
		monitor.expect("MONITOR", "OK")
		client.expect("SET seen 1", "OK")
		monitor.receive(`... "SET" "seen" "1"`)
		requireDuration(t, pause, pause+settleTime, func() {
			expect(t, n, "CLIENT PAUSE 200 WRITE", "OK")
			client.expect("SET seen 2", "OK")
		})
		expect(t, n, fmt.Sprint("CLIENT KILL ID ", client.id()), ":1")
		client.requireClosed()
	})
}

func TestDebugCommand(t *testing.T) {
	simulate(t, 1, "--enable-debug-command local", func(t *testing.T, c *sim.Cluster) {
		connect(t, c.Nodes[0]).send("SET k 12", "DEBUG OBJECT k", "DEBUG RELOAD").receive("OK", "... encoding:int ...", "OK")
	})
}

func TestInfoShowsTheLagOfAFollower(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		awaitDiscovery(t, c)
		leader, paused, _ := roles(t, c)
		paused.Pause(t)
		time.Sleep(1100 * time.Millisecond) // lag is in whole seconds
		expect(t, leader, "SET k v", "OK")
		info := expect(t, leader, "INFO replication", "...,lag=1\r...").Str
		var offsets [2]int
		for i, pattern := range []string{`offset=(\d+),lag=1`, `master_repl_offset:(\d+)`} {
			offsets[i], _ = strconv.Atoi(regexp.MustCompile(pattern).FindStringSubmatch(info)[1])
		}
		if offsets[0] == 0 || offsets[0] >= offsets[1] {
			t.Errorf("the paused follower is not behind:\n%s", info)
		}
	})
}
