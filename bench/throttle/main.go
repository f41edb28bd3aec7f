// Command throttle compares CL.THROTTLE with the same algorithm as a script, on three nodes of
// coordd and on Redis.
package main

import (
	"crypto/sha1"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"

	"coordd/bench/internal/rounds"
	"coordd/integration/cluster"
)

// script counts in ticks of 1/count ms, like the command. It does not check its arguments.
const script = `local limit, count, interval = ARGV[1] + 1, tonumber(ARGV[2]), ARGV[3] * 1000
local backlog, capacity, limited, retry = 0, limit * interval, 0, -1
local rounding = redis.call('GET', KEYS[1])
if rounding then backlog = math.max(redis.call('PTTL', KEYS[1]) * count - rounding, 0) end
if backlog + interval > capacity then
  limited, retry = 1, math.ceil((backlog + interval - capacity) / count / 1000)
else
  backlog = backlog + interval
  local ttl = math.ceil(backlog / count)
  redis.call('SET', KEYS[1], ttl * count - backlog, 'PX', ttl)
end
return {limited, limit, math.floor((capacity - backlog) / interval), retry, math.ceil(backlog / count / 1000)}`

const keys = 10_000

func main() {
	p := cluster.NewProgram("throttle")
	b := rounds.New(p)
	binary := flag.String("coordd", "./coordd", "`path` of the server")
	flag.Parse()
	if b.Rounds < 1 {
		flag.Usage()
		os.Exit(2)
	}
	p.Run(func() { compare(b, b.StartCoordd(*binary), []string{b.StartRedis()}) })
	if p.Failed() {
		os.Exit(1)
	}
}

func compare(b *rounds.Bench, coordd, redis []string) {
	command, scripted := []string{"CL.THROTTLE"}, []string{"EVALSHA", fmt.Sprintf("%x", sha1.Sum([]byte(script))), "1"}
	b.Prepare(slices.Concat(coordd, redis), []string{"SCRIPT", "LOAD", script})
	for range 3 { // the third is refused
		want := outcome(b, coordd[0], command, "command")
		if here, there := outcome(b, coordd[0], scripted, "script"), outcome(b, redis[0], scripted, "script"); here != want || there != want {
			b.Fatalf("CL.THROTTLE replied %v, but the script %v on coordd and %v on Redis", want, here, there)
		}
	}
	rounds.Header("pipeline depth", "CL.THROTTLE per second", "script on coordd", "script on Redis", "ratio to the script on coordd", "ratio to Redis")
	for _, depth := range []int{1, 16} {
		rates := b.Alternate(b.Rate(coordd, pipeline(command, depth)), b.Rate(coordd, pipeline(scripted, depth)), b.Rate(redis, pipeline(scripted, depth)))
		n := float64(depth)
		fmt.Printf("| %d | %.0f | %.0f | %.0f | %s | %s |\n",
			depth, rates[0].Median()*n, rates[1].Median()*n, rates[2].Median()*n, rates[0].Over(rates[1]), rates[0].Over(rates[2]))
	}
}

// outcome returns the parts of a reply that do not depend on the time: limited, limit and remaining.
func outcome(b *rounds.Bench, addr string, head []string, key string) [3]int64 {
	reply, err := cluster.Do(addr, slices.Concat(head, []string{key, "1", "7", "3600"})...)
	if err != nil || len(reply.Elems) != 5 {
		b.Fatalf("%s: %v, error %v", head[0], reply, err)
	}
	return [3]int64{reply.Elems[0].Int, reply.Elems[1].Int, reply.Elems[2].Int}
}

// pipeline draws random keys, from a separate set for each command. The burst is so large that
// every call is allowed, and so writes.
func pipeline(head []string, depth int) rounds.Request {
	return func() [][]string {
		commands := make([][]string, depth)
		for i := range commands {
			commands[i] = slices.Concat(head, []string{head[0][:1] + strconv.Itoa(rand.IntN(keys)), "100000", "7", "60"})
		}
		return commands
	}
}
