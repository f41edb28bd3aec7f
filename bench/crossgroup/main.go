// Command crossgroup measures commands whose keys are in several groups, on three nodes with six
// groups, and what their support costs the commands on one key.
package main

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/integration/cluster"
)

const (
	groups  = 6
	clients = 50
)

type benchmark struct {
	cluster.T
	rounds int
	length time.Duration // of a round
	before string        // another binary, or ""
	coordd []string      // the nodes' addresses
}

var parts = map[string]func(*benchmark){
	"single": (*benchmark).singleKey, "multi": (*benchmark).multi, "transfers": (*benchmark).transfers, "commands": (*benchmark).commands,
}

func main() {
	p := cluster.NewProgram("crossgroup")
	b := &benchmark{T: p}
	binary := flag.String("coordd", "./coordd", "`path` of the server")
	run := flag.String("run", "single,multi,transfers,commands", "`parts` to run, with commas")
	flag.StringVar(&b.before, "before", "", "`path` of another server binary, for the part single")
	flag.IntVar(&b.rounds, "rounds", 5, "rounds of each figure; the median is shown")
	flag.DurationVar(&b.length, "round", 1500*time.Millisecond, "length of a round")
	flag.Parse()
	names := strings.Split(*run, ",")
	if b.rounds < 1 || slices.ContainsFunc(names, func(name string) bool { return parts[name] == nil }) {
		flag.Usage()
		os.Exit(2)
	}
	p.Run(func() {
		b.coordd = b.startCoordd(*binary)
		for _, name := range names {
			parts[name](b)
			fmt.Println()
		}
	})
	if p.Failed() {
		os.Exit(1)
	}
}

func (b *benchmark) startCoordd(binary string) (addrs []string) {
	c := cluster.Start(b, cluster.Options{Binary: binary, Args: []string{"--groups", strconv.Itoa(groups)}})
	c.WaitUpgraded(b)
	for _, n := range c.Nodes {
		addrs = append(addrs, n.Addr)
	}
	return addrs
}

// startRedis returns the address of a master with two replicas. It syncs before it replies, but does
// not wait for them.
func (b *benchmark) startRedis() string {
	durable := []string{"--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", "0"}
	master, _ := cluster.SpawnRedis(b, durable...)
	host, port, _ := strings.Cut(master, ":")
	for range 2 {
		cluster.SpawnRedis(b, slices.Concat(durable, []string{"--replicaof", host, port})...)
	}
	cluster.Poll(b, time.Minute, "the replicas of Redis", func() error {
		if info, err := cluster.Do(master, "INFO", "replication"); strings.Count(info.Str, "state=online") != 2 {
			return fmt.Errorf("INFO: %q, error %v", info.Str, err)
		}
		return nil
	})
	return master
}

// alternate takes each measure once per round, so that a change of the machine's speed affects all alike.
func (b *benchmark) alternate(measures ...func() float64) []series {
	all := make([]series, len(measures))
	for range b.rounds {
		for i, measure := range measures {
			all[i] = append(all[i], measure())
		}
	}
	return all
}

// series has one figure for each round.
type series []float64

func (s series) median() float64 { return slices.Sorted(slices.Values(s))[len(s)/2] }

// over formats the median and the range of the rounds' ratios.
func (s series) over(base series) string {
	var ratios series
	for i := range s {
		ratios = append(ratios, s[i]/base[i])
	}
	return fmt.Sprintf("%.2f (%.2f to %.2f)", ratios.median(), slices.Min(ratios), slices.Max(ratios))
}

func header(columns ...string) {
	fmt.Printf("| %s |\n| --- |%s\n", strings.Join(columns, " | "), strings.Repeat(" ---: |", len(columns)-1))
}
