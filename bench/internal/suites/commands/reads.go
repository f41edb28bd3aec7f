package commands

import (
	"strconv"
	"strings"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
)

// collectionReads each read a key that add has filled. # stands for the number of the element.
var collectionReads = []struct {
	read, add       string
	elements, depth int
}{
	{"LRANGE k 0 99", "RPUSH k xxx", 100, 1},
	{"LRANGE k 0 599", "RPUSH k xxx", 600, 1},
	{"HGETALL k", "HSET k field:# value:#", 50, 4},
	{"SMEMBERS k", "SADD k member:#", 100, 4},
	{"XRANGE k - +", "XADD k * field value:#", 50, 4},
	{"ZRANGE k 0 -1 WITHSCORES", "ZADD k # member:#", 100, 4},
}

const readsMethod = `redis-benchmark's 50 clients read at the leader of three nodes, and at the master of Redis, in turns of %s. Parsing the
replies takes redis-benchmark most of one core with either server.`

// Reads returns the benchmark of reads of whole collections, by redis-benchmark at the leader.
func Reads() runner.Suite {
	return runner.Suite{Name: "reads", About: "reads of whole collections, beside Redis", Page: runner.CostsPage, Run: func(b *runner.B) {
		coordd, redis := system.Coordd(3).Start(b), system.Redis(2).Start(b)
		b.Section("Collection reads", b.RedisVersion(b.Redis))
		b.Text(readsMethod, b.Turn)
		b.Table(1, "read | elements | pipeline depth | coordd per second | Redis per second | ratio")
		for _, r := range collectionReads {
			b.Run(r.read, func(b *runner.B) {
				prepare := func(node *system.Node) func() float64 {
					node.Do("DEL", "k")
					load.Fill(b, node.Addr, r.elements, func(i int) []string { return strings.Fields(strings.ReplaceAll(r.add, "#", strconv.Itoa(i))) })
					return load.RedisBenchmark(b, node.Addrs(), r.depth, strings.Fields(r.read)...).Rate(b, 1000)
				}
				rates := b.Alternate(prepare(coordd.Leader()), prepare(redis.Leader()))
				b.Row("%s | %d | %d | %.0f | %.0f | %s", r.read, r.elements, r.depth, rates[0].Median(), rates[1].Median(), rates[0].Over(rates[1]))
			})
		}
	}}
}
