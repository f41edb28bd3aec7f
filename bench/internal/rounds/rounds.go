// Package rounds compares closed-loop workloads in alternating rounds.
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
	Rounds int
	Length time.Duration // of a round
}

// New returns a Bench, and defines the flags that set its fields.
func New(t cluster.T) *Bench {
	b := &Bench{T: t}
	flag.IntVar(&b.Rounds, "rounds", 5, "rounds of each figure; the median is shown")
	flag.DurationVar(&b.Length, "round", 1500*time.Millisecond, "length of a round")
	return b
}

// StartCoordd returns the addresses of three nodes, at the latest feature version.
func (b *Bench) StartCoordd(binary string, args ...string) (addrs []string) {
	c := cluster.Start(b, cluster.Options{Binary: binary, Args: args})
	c.WaitUpgraded(b)
	for _, n := range c.Nodes {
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

// Alternate takes each measure once per round, so that a change of the machine's speed affects all alike.
func (b *Bench) Alternate(measures ...func() float64) []Series {
	all := make([]Series, len(measures))
	for range b.Rounds {
		for i, measure := range measures {
			all[i] = append(all[i], measure())
		}
	}
	return all
}

// Series has one figure for each round.
type Series []float64

// Median returns the middle figure.
func (s Series) Median() float64 { return slices.Sorted(slices.Values(s))[len(s)/2] }

// Over formats the median and the range of the rounds' ratios.
func (s Series) Over(base Series) string {
	var ratios Series
	for i := range s {
		ratios = append(ratios, s[i]/base[i])
	}
	return fmt.Sprintf("%.2f (%.2f to %.2f)", ratios.Median(), slices.Min(ratios), slices.Max(ratios))
}

// Header begins a Markdown table.
func Header(columns ...string) {
	fmt.Printf("| %s |\n| --- |%s\n", strings.Join(columns, " | "), strings.Repeat(" ---: |", len(columns)-1))
}
