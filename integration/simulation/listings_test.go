package simulation

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
	"coordd/ring"
)

// countsKeysThatAllExist returns an error unless its listings agree, and each deadline has both its keys or none.
const countsKeysThatAllExist = `
	local keys = redis.call('keys', '*')
	local counts = {#redis.call('keys', '?*'), redis.call('dbsize'), #redis.call('scan', 0, 'COUNT', 9999)[2], 0}
	for _, key in ipairs(keys) do counts[4] = counts[4] + redis.call('exists', key) end
	for _, count in ipairs(counts) do
		if count ~= #keys or count % 2 == 1 then return redis.error_reply(#keys .. ' keys, then ' .. table.concat(counts, ' ')) end
	end
	return #keys`

// Keys expire in pairs, one in each group, while scripts that list them keep holding both groups.
func TestScriptsListKeysWhileTheyExpire(t *testing.T) {
	for _, eval := range []string{"EVAL", "EVAL_RO"} {
		t.Run(eval+"/all replicas", func(t *testing.T) {
			simulate(t, 3, "--groups 2", func(t *testing.T, c *sim.Cluster) { listWhileKeysExpire(t, eval, c.Nodes...) })
		})
		t.Run(eval+"/one replica", func(t *testing.T) {
			simulateSpread(t, "", func(t *testing.T, first, second, outsider *cluster.Node) {
				listWhileKeysExpire(t, eval, first, second, outsider)
			})
		})
	}
}

func listWhileKeysExpire(t *testing.T, eval string, nodes ...*cluster.Node) {
	const pairs, interval = 100, 20 * time.Millisecond
	first := time.Now().Add(time.Second)
	end := first.Add(pairs * interval)
	nodes[0].Do(t, "EVAL", `for i = 0, ARGV[3] - 1 do
		local at = string.format('%d', ARGV[1] + i * ARGV[2])
		for _, tag in ipairs(KEYS) do redis.call('set', tag .. at, 1, 'pxat', at) end
	end`, "2", keysOfGroups(2)[0], keysOfGroups(2)[1], fmt.Sprint(first.UnixMilli()), fmt.Sprint(interval.Milliseconds()), fmt.Sprint(pairs))
	for _, n := range nodes {
		sim.MachineOf(n).SetSyncTime(interval)
	}
	time.Sleep(time.Until(first))

	var clients sync.WaitGroup
	repeat := func(n *cluster.Node, check func(sent time.Time, reply resp.Reply), args ...string) {
		clients.Go(func() {
			for sent := time.Now(); sent.Before(end) && !t.Failed(); sent = time.Now() {
				reply, err := n.Try(args...)
				if err != nil || reply.IsError() {
					t.Errorf("%s at %s: %s %v", args[0], n.Name, reply.Str, err)
					return
				}
				check(sent, reply)
				time.Sleep(interval / 3)
			}
		})
	}
	hasNoExpiredKey := func(sent time.Time, keys ...resp.Reply) {
		for _, key := range keys {
			deadline, _ := strconv.ParseInt(key.Str[strings.IndexByte(key.Str, '}')+1:], 10, 64)
			if late := sent.Sub(time.UnixMilli(deadline)); key.Str != "" && late > logTimeRounding {
				t.Errorf("a read shows %s, %v after its deadline", key.Str, late)
			}
		}
	}
	for _, n := range nodes[1:] {
		repeat(n, func(time.Time, resp.Reply) {}, eval, countsKeysThatAllExist, "0")
	}
	for _, n := range nodes {
		repeat(n, func(sent time.Time, reply resp.Reply) { hasNoExpiredKey(sent, reply.Elems...) }, "KEYS", "*")
		repeat(n, func(sent time.Time, reply resp.Reply) { hasNoExpiredKey(sent, reply.Elems[1].Elems...) }, "SCAN", "0", "COUNT", "9999")
		repeat(n, func(sent time.Time, reply resp.Reply) { hasNoExpiredKey(sent, reply) }, "RANDOMKEY")
		repeat(n, func(time.Time, resp.Reply) {}, "LOCKSCAN", "0")
		slot := fmt.Sprint(ring.SlotOf(keysOfGroups(2)[0]))
		repeat(n, func(sent time.Time, reply resp.Reply) { hasNoExpiredKey(sent, reply.Elems...) }, "CLUSTER", "GETKEYSINSLOT", slot, "9999")
	}
	clients.Wait()
	expect(t, nodes[0], "DBSIZE", ":0")
}

// The script's count waits for the backlog, and those of the other clients wait for the script.
func TestAScriptsForwardedReadPassesThoseThatWaitForIt(t *testing.T) {
	simulateSpread(t, "", func(t *testing.T, first, _, outsider *cluster.Node) {
		const syncTime = 100 * time.Millisecond // for each of thirty entries
		key := keysOfGroups(2)[0]
		expect(t, outsider, `EVAL "for i = 1, 30000 do redis.call('set', KEYS[1] .. i, 1, 'px', 1000) end `+
			`for i = 1, 400 do redis.call('set', KEYS[1] .. 'later' .. i, 1, 'px', 1000 + 10 * i) end" 1 `+key, "nil")
		sim.MachineOf(first).SetSyncTime(syncTime)
		time.Sleep(time.Second + syncTime)
		script := connect(t, outsider).send(`EVAL_RO "return redis.call('dbsize') <= 400" 0`)
		for range 100 {
			defer connect(t, outsider).send("DBSIZE").receive(":...")
			time.Sleep(10 * time.Millisecond)
		}
		requireDuration(t, 0, 30*syncTime, func() { script.receive(":1") })
	})
}

// The leader's wait ends with an error of its own, which is no reply to the read.
func TestAForwardedReadThatWaitsOutlastsItsLeader(t *testing.T) {
	simulateSpread(t, "--request-timeout 30s", func(t *testing.T, first, second, outsider *cluster.Node) {
		key := keysOfGroups(2)[0]
		expect(t, outsider, "SET "+key+" 1 PX 500", "OK")
		sim.MachineOf(second).SetSyncTime(4 * time.Second) // which delays the script's end
		defer connect(t, outsider).send(`EVAL_RO "return redis.call('dbsize')" 0`).receive(":0")
		time.Sleep(time.Second)
		for _, n := range []*cluster.Node{second, outsider} { // one of them will be the next leader
			defer connect(t, n).send("GET " + key).receive("nil")
		}
		time.Sleep(time.Second)
		sim.MachineOf(second).SetSyncTime(0)
		first.Do(t, "CLUSTER", "DRAIN", first.Addr)
	})
}
