package main

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"coordd/bench/internal/rounds"
)

// pipelines measures SET and GET of random keys, beside a cluster with one group.
func (b *benchmark) pipelines() {
	rounds.Header("command", "depth", "clients on", "pipeline-order", "per second", "one group", "ratio")
	for _, row := range []struct {
		command      string
		depth, nodes int
	}{{"SET", 1, 1}, {"SET", 16, 1}, {"SET", 16, 3}, {"GET", 1, 1}, {"GET", 16, 1}} {
		orders := []string{"yes", "no"}[:min(row.depth, 2)]
		measures := []func() float64{b.redisBenchmark(b.oneGroup[:row.nodes], row.command, row.depth)}
		for _, order := range orders {
			measure := b.redisBenchmark(b.coordd[:row.nodes], row.command, row.depth)
			measures = append(measures, func() float64 {
				b.Prepare(b.coordd, []string{"CONFIG", "SET", "pipeline-order", order})
				return measure()
			})
		}
		rates := b.Alternate(measures...)
		for i, order := range orders {
			fmt.Printf("| %s | %d | %d of 3 nodes | %s | %.0f | %.0f | %s |\n", row.command, row.depth, row.nodes, order,
				rates[i+1].Median(), rates[0].Median(), rates[i+1].Over(rates[0]))
		}
	}
	b.Prepare(b.coordd, []string{"CONFIG", "SET", "pipeline-order", "yes"})
}

// redisBenchmark measures a rate with one process for each address. Each turn is sized by the one before.
func (b *benchmark) redisBenchmark(addrs []string, command string, depth int) func() float64 {
	requests := 2000 * depth
	measure := func() float64 {
		var running errgroup.Group
		began := time.Now()
		for i, addr := range addrs {
			host, port, _ := strings.Cut(addr, ":")
			running.Go(exec.Command("redis-benchmark", "-h", host, "-p", port, "-q", "-r", "100000", "-t", command, "-P", strconv.Itoa(depth),
				"-c", strconv.Itoa((rounds.Clients+i)/len(addrs)), "-n", strconv.Itoa(requests/len(addrs))).Run)
		}
		if err := running.Wait(); err != nil {
			b.Fatalf("redis-benchmark: %v", err)
		}
		rate := float64(requests) / time.Since(began).Seconds()
		requests = int(rate * b.Length.Seconds())
		return rate
	}
	measure()
	return measure
}
