// Package rounds compares closed-loop workloads in alternating rounds, until their ratios are precise.
package rounds

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"time"

	"coordd/integration/cluster"
)

// Clients is the number of connections with which a rate is measured.
const Clients = 50

// Bench is a run of a benchmark.
type Bench struct {
	cluster.T
	Rounds    int // at least
	MaxRounds int
	Length    time.Duration // of a round
}

// New returns a Bench, and defines the flags that set its fields.
func New(t cluster.T) *Bench {
	b := &Bench{T: t}
	flag.IntVar(&b.Rounds, "rounds", 5, "minimum rounds of each figure")
	flag.IntVar(&b.MaxRounds, "max-rounds", 10, "maximum rounds; a ratio whose 95% interval is then not within 7% is marked "+WideMark)
	flag.DurationVar(&b.Length, "round", 1500*time.Millisecond, "length of a round")
	return b
}

// StartCoordd returns the addresses of three nodes, at the latest feature version. The leader is first.
func (b *Bench) StartCoordd(binary string, args ...string) (addrs []string) {
	c := cluster.Start(b, cluster.Options{Binary: binary, Args: args})
	c.WaitUpgraded(b)
	leader := c.Leader(b)
	for _, n := range append([]*cluster.Node{leader}, c.Others(leader)...) {
		addrs = append(addrs, n.Addr)
	}
	return addrs
}

// StartRedis returns the address of a master with two replicas. It syncs before it replies, but does
// not wait for them.
func (b *Bench) StartRedis() string {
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

// Alternate takes each measure once per round, so that a change of the machine's speed affects all
// alike. It adds rounds until the ratio of each to the first is precise, or MaxRounds is reached.
func (b *Bench) Alternate(measures ...func() float64) []Series {
	all, ratios := make([]Series, len(measures)), make([]Ratio, len(measures))
	rule := Rule{Min: b.Rounds, Max: b.MaxRounds, Within: Within}
	for round := 0; !rule.Done(round, ratios); round++ {
		for _, i := range Order(round, len(measures)) {
			all[i] = append(all[i], measures[i]())
		}
		for i := range all {
			ratios[i] = all[i].Over(all[0])
		}
	}
	return all
}

// Header begins a Markdown table.
func Header(columns ...string) {
	fmt.Printf("| %s |\n| --- |%s\n", strings.Join(columns, " | "), strings.Repeat(" ---: |", len(columns)-1))
}
