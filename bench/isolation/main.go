//go:build linux

// Isolation makes one client's mistakes against three coordd nodes under a memory cap, and
// against Redis, while a bystander renews a lock and a lease. It prints a Markdown table, and
// exits with 1 if coordd harms a bystander.
//
//	go run ./bench/isolation -coordd ./coordd -run pipeline
package main

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"coordd/integration/cluster"
)

func main() {
	binary := flag.String("coordd", "./coordd", "coordd binary")
	pattern := flag.String("run", "", "regular expression that selects mistakes by name")
	redis := flag.Bool("redis", true, "also measure redis-server from PATH")
	flag.Parse()
	selected, err := regexp.Compile(*pattern)
	if err != nil {
		os.Exit(cluster.ExitCode(err))
	}
	fmt.Println("| mistake | maxmemory, cap (MB) | system | peak MB | bystander's worst latency, s | harm | the offender gets |")
	fmt.Println("| --- | ---: | --- | ---: | ---: | --- | --- |")
	failed := false
	for _, m := range mistakes() {
		if !selected.MatchString(m.name) {
			continue
		}
		ours := measure(m, func(t cluster.T) *system { return startCoordd(t, *binary, m.maxMemory) })
		fmt.Printf("| %s | %d, %d | coordd | %s |\n", m.name, m.maxMemory, capFor(m.maxMemory), ours)
		failed = failed || len(ours.harm) > 0
		if *redis {
			fmt.Printf("| | | Redis | %s |\n", measure(m, func(t cluster.T) *system { return startRedis(t, m.maxMemory) }))
		}
	}
	if failed {
		os.Exit(1)
	}
}

// capFor is the memory, in MB, that docs/operations/ISOLATION.md asks for.
func capFor(maxMemory int) int { return maxMemory*5/2 + 96 }

// result is what one mistake has done to one system.
type result struct {
	peak    int // MB, of the largest process
	latency time.Duration
	harm    []string
	replies string
}

func (r result) String() string {
	harm := "none"
	if len(r.harm) > 0 {
		harm = strings.Join(r.harm, "; ")
	}
	return fmt.Sprintf("%d | %.2f | %s | %s", r.peak, r.latency.Seconds(), harm, r.replies)
}

// measure makes a mistake on a new system.
func measure(m mistake, start func(cluster.T) *system) (r result) {
	p := cluster.NewProgram("isolation")
	p.Run(func() {
		s := start(p)
		stopCap := s.enforceCap(capFor(m.maxMemory))
		c := &offender{t: p, addr: s.addr, leader: s.leader, httpAddr: s.httpAddr, redis: s.nodes == nil, seen: map[string]bool{}}
		if m.prepare != nil {
			m.prepare(c)
			clear(c.seen)
		}
		terms := s.terms()
		b := startBystander(p, s)
		m.make(c)
		r.latency, r.harm = b.stop()
		var killed int
		if r.peak, killed = stopCap(); killed > 0 {
			r.harm = []string{fmt.Sprintf("%d killed at the cap", killed)}
		} else if s.terms() != terms {
			r.harm = append(r.harm, "election")
		}
		if c.restart && killed == 0 {
			if r.peak = max(r.peak, s.restartPeak(p)); r.peak > capFor(m.maxMemory) {
				r.harm = append(r.harm, "above the cap after a restart")
			}
		}
		r.replies = c.summary()
	})
	r.harm = append(r.harm, p.Errors()...)
	return r
}
