package commands

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
)

// throttleScript counts in ticks of 1/count ms, like the command. It does not check its arguments.
var throttleScript = load.NewScript(`local limit, count, interval = ARGV[1] + 1, tonumber(ARGV[2]), ARGV[3] * 1000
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
return {limited, limit, math.floor((capacity - backlog) / interval), retry, math.ceil(backlog / count / 1000)}`)

// Throttle returns the benchmark of CL.THROTTLE beside the same algorithm as a script.
func Throttle() runner.Suite {
	return runner.Suite{Name: "throttle", About: "CL.THROTTLE, beside a script on coordd and Redis", Run: throttle}
}

func throttle(b *runner.B) {
	coordd, redis := system.Coordd(3).Start(b).Addrs(), system.Redis(2).Start(b).Addrs()
	command, scripted := []string{"CL.THROTTLE"}, throttleScript.Call("1")
	for _, addr := range slices.Concat(coordd, redis) {
		load.Do(b, addr, throttleScript.Load()...)
	}
	// outcome returns the parts of a reply that do not depend on the time: limited, limit and remaining.
	outcome := func(addr string, head []string, key string) string {
		reply := load.Do(b, addr, slices.Concat(head, []string{key, "1", "7", "3600"})...).Elems
		return fmt.Sprint(reply[0].Int, reply[1].Int, reply[2].Int)
	}
	for range 3 { // the third is refused
		want := outcome(coordd[0], command, "command")
		if here, there := outcome(coordd[0], scripted, "script"), outcome(redis[0], scripted, "script"); here != want || there != want {
			b.Fatalf("CL.THROTTLE replied %v, but the script %v on coordd and %v on Redis", want, here, there)
		}
	}
	b.Table(1, "pipeline depth | CL.THROTTLE per second | script on coordd | script on Redis | ratio to the script on coordd | ratio to Redis")
	for _, depth := range []int{1, 16} {
		b.Run(fmt.Sprint("depth ", depth), func(b *runner.B) {
			rates := b.Alternate(throttled(command, depth).Rate(b, coordd), throttled(scripted, depth).Rate(b, coordd), throttled(scripted, depth).Rate(b, redis))
			b.Row("%d | %.0f | %.0f | %.0f | %s | %s", depth, rates[0].Median(), rates[1].Median(), rates[2].Median(), rates[0].Over(rates[1]), rates[0].Over(rates[2]))
		})
	}
}

// throttled draws from 10,000 keys, a separate set for each command. The burst is so large that
// every call is allowed, and so writes.
func throttled(head []string, depth int) load.Work {
	return load.Pipeline(depth, func(int, int) []string {
		return slices.Concat(head, []string{head[0][:1] + strconv.Itoa(rand.IntN(10_000)), "100000", "7", "60"})
	})
}
