// Command reads compares reads of whole collections on three nodes of coordd and on Redis. The load
// is redis-benchmark, on coordd's leader and Redis's master.
package main

import (
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"

	"coordd/bench/internal/rounds"
	"coordd/integration/cluster"
)

// workload reads a key that add has filled. # in add stands for the number of the element.
type workload struct {
	read, add       string
	elements, depth int
}

var workloads = []workload{
	{"LRANGE k 0 99", "RPUSH k xxx", 100, 1},
	{"LRANGE k 0 599", "RPUSH k xxx", 600, 1},
	{"HGETALL k", "HSET k field:# value:#", 50, 4},
	{"SMEMBERS k", "SADD k member:#", 100, 4},
	{"XRANGE k - +", "XADD k * field value:#", 50, 4},
	{"ZRANGE k 0 -1 WITHSCORES", "ZADD k # member:#", 100, 4},
}

func main() {
	p := cluster.NewProgram("reads")
	b := rounds.New(p)
	binary := flag.String("coordd", "./coordd", "`path` of the server")
	pattern := flag.String("run", "", "regular expression that selects reads")
	flag.Parse()
	selected, err := regexp.Compile(*pattern)
	if err != nil || b.Rounds < 1 {
		flag.Usage()
		os.Exit(2)
	}
	p.Run(func() {
		c := cluster.Start(b, cluster.Options{Binary: *binary})
		c.WaitUpgraded(b)
		redis := b.StartRedis()
		rounds.Header("read", "elements", "pipeline depth", "coordd per second", "Redis per second", "ratio")
		for _, w := range workloads {
			if selected.MatchString(w.read) {
				rates := b.Alternate(w.prepare(b, c.Leader(b).Addr), w.prepare(b, redis))
				fmt.Printf("| %s | %d | %d | %.0f | %.0f | %s |\n", w.read, w.elements, w.depth, rates[0].Median(), rates[1].Median(), rates[0].Over(rates[1]))
			}
		}
	})
	if p.Failed() {
		os.Exit(1)
	}
}

// prepare stores the data, and returns a measure that takes about one round.
func (w workload) prepare(b *rounds.Bench, addr string) func() float64 {
	const warmUp = 5000 // requests
	commands := [][]string{{"DEL", "k"}}
	for i := range w.elements {
		commands = append(commands, strings.Fields(strings.ReplaceAll(w.add, "#", strconv.Itoa(i))))
	}
	b.Prepare([]string{addr}, commands...)
	requests := max(warmUp, int(w.rate(b, addr, warmUp)*b.Length.Seconds()))
	return func() float64 { return w.rate(b, addr, requests) }
}

var ratePattern = regexp.MustCompile(`([\d.]+) requests per second`)

func (w workload) rate(b *rounds.Bench, addr string, requests int) float64 {
	host, port, _ := net.SplitHostPort(addr)
	args := fmt.Sprintf("-q -h %s -p %s -c %d -P %d -n %d %s", host, port, rounds.Clients, w.depth, requests, w.read)
	out, err := exec.Command("redis-benchmark", strings.Fields(args)...).CombinedOutput()
	match := ratePattern.FindSubmatch(out)
	if err != nil || match == nil {
		b.Fatalf("redis-benchmark %s: %v: %s", args, err, out)
	}
	rate, _ := strconv.ParseFloat(string(match[1]), 64)
	return rate
}
