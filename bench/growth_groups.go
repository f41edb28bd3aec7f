package main

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// The groups series reports ratios, so it is measured more carefully than the others: the
// clusters take short turns, and redis-benchmark is the client because it needs little CPU. A
// cluster is suspended between its turns, because idle groups' heartbeats would slow the others.

// groupCounts is in the order of the turns: 4 and 16 are next to the single group.
var groupCounts = []int{2, 4, 1, 16, 8}

const (
	groupWarmUp = 500                    // requests per pipeline slot, from which the first turn is sized
	groupCalm   = 300 * time.Millisecond // with evenly spread leaders, before a turn
)

// groupLoad is a column of the series.
type groupLoad struct {
	workload
	depth int
	time  time.Duration // approximate: redis-benchmark takes a number of requests
}

var groupLoads = []groupLoad{
	{setWorkload, 1, 600 * time.Millisecond},
	{getWorkload, 1, 200 * time.Millisecond},
	{setWorkload, 16, 200 * time.Millisecond},
	{getWorkload, 16, 200 * time.Millisecond},
}

func (l groupLoad) String() string { return fmt.Sprintf("%s -P %d", l.name, l.depth) }

func (l groupLoad) cell(groups int) cell { return cell{l.name, l.depth, count(groups, "group")} }

// groupCluster is a point of the series.
type groupCluster struct {
	system
	rates []float64 // of the last turn, by load
}

func growGroups(ctx context.Context, c *curves, dir, binary string) error {
	var clusters []*groupCluster
	defer func() {
		for _, g := range clusters {
			g.signal(syscall.SIGCONT)
			stopAll([]*system{&g.system})
		}
	}()
	for _, n := range groupCounts {
		g := &groupCluster{system: system{groups: n}}
		clusters = append(clusters, g)
		if err := g.start(ctx, filepath.Join(dir, strconv.Itoa(n)), binary); err != nil {
			return fmt.Errorf("%s: %w", g.name, err)
		}
	}
	res := newResults(c.rounds)
	for round := range c.rounds {
		for _, g := range clusters {
			if err := g.takeTurn(ctx, res, round); err != nil {
				return fmt.Errorf("%s: %w", g.name, err)
			}
		}
		slices.Reverse(clusters)
	}
	c.keepGroups(res)
	return nil
}

// start leaves the cluster filled, warm and suspended.
func (g *groupCluster) start(ctx context.Context, dir, binary string) error {
	if err := startCoordd(&g.system, dir, count(g.groups, "group"), binary, 3, "--groups", strconv.Itoa(g.groups)); err != nil {
		return err
	}
	defer g.signal(syscall.SIGSTOP)
	if err := g.await(ctx); err != nil {
		return err
	}
	to, err := g.awaitCalm(ctx)
	if err != nil {
		return err
	}
	if err := fillKeyspace(ctx, to); err != nil {
		return err
	}
	for _, l := range groupLoads {
		s, err := measure(ctx, to, l.workload, l.depth, groupWarmUp*l.depth)
		if err != nil {
			return fmt.Errorf("%s: %w", l, err)
		}
		g.rates = append(g.rates, s.perSecond)
	}
	return nil
}

// takeTurn resumes the cluster and runs each load once.
func (g *groupCluster) takeTurn(ctx context.Context, res *results, round int) error {
	g.signal(syscall.SIGCONT)
	defer g.signal(syscall.SIGSTOP)
	to, err := g.awaitCalm(ctx)
	if err != nil {
		return err
	}
	for i, l := range groupLoads {
		requests := max(clients*l.depth, int(g.rates[i]*l.time.Seconds()))
		s, err := measureCost(ctx, to, func() (sample, error) { return measure(ctx, to, l.workload, l.depth, requests) })
		if err != nil {
			return fmt.Errorf("%s: %w", l, err)
		}
		g.rates[i] = s.perSecond
		res.add(l.cell(g.groups), round, s)
	}
	return nil
}

func (s *system) signal(sig syscall.Signal) {
	for _, node := range s.nodes {
		_ = node.Cmd.Process.Signal(sig) // a node that has ended fails the next request
	}
}

// awaitCalm waits until the leaders have stayed evenly spread for groupCalm: a resumed cluster
// holds elections. It returns the node to send the load to.
func (s *system) awaitCalm(ctx context.Context) (target, error) {
	for since := time.Now(); time.Since(since) < groupCalm; {
		select {
		case <-ctx.Done():
			return target{}, fmt.Errorf("waiting for the leaders to be spread evenly: %w", ctx.Err())
		case <-time.After(groupCalm / 6):
		}
		for _, node := range s.nodes {
			if err := node.Ended(); err != nil {
				return target{}, err
			}
		}
		if !leadersAreSpread(ctx, s, s.groups) {
			since = time.Now()
		}
	}
	leader, err := s.leader(ctx)
	return target{s.nodes[leader].addr, s}, err
}

func leadersAreSpread(ctx context.Context, sys *system, groups int) bool {
	var led []int
	for _, node := range sys.nodes {
		info, err := ask(ctx, node.addr, "INFO", "raft")
		if err != nil {
			return false
		}
		n := strings.Count(info, ":role=leader,")
		led, groups = append(led, n), groups-n
	}
	return groups == 0 && slices.Max(led)-slices.Min(led) <= 1
}

// keepGroups makes points of the medians, and a summary of the ratios to one group.
func (c *curves) keepGroups(res *results) {
	c.extras = costExtras[:2]
	var b bytes.Buffer
	fmt.Fprintf(&b, "Ratio to one group in the same round: the median of %s, with the spread in parentheses.\n\n| |", count(res.rounds, "round"))
	for _, l := range groupLoads {
		fmt.Fprintf(&b, " %s |", l)
	}
	fmt.Fprintf(&b, "\n| ---: |%s\n", strings.Repeat(" ---: |", len(groupLoads)))
	for _, n := range slices.Sorted(slices.Values(groupCounts)) {
		p := c.add(float64(n), strconv.Itoa(n))
		fmt.Fprintf(&b, "| %d |", n)
		for _, l := range groupLoads {
			c.keep(p, l.String(), res.medianSample(l.cell(n)))
			fmt.Fprintf(&b, " %s |", withSpread(res.ratios(l.cell(n), l.cell(1)), asRatio))
		}
		fmt.Fprintln(&b)
		id := groupLoads[0].cell(n)
		p.extras[costExtras[0].name] = median(res.column(id, func(s sample) float64 { return s.cost.asked }))
		p.extras[costExtras[1].name] = median(res.column(id, func(s sample) float64 { return s.cost.others }))
	}
	fmt.Fprintln(&b)
	c.summary = b.String()
}

// medianSample summarizes a cell's rounds of redis-benchmark, which reports no other quantiles.
func (r *results) medianSample(id cell) sample {
	s := sample{
		perSecond: median(r.column(id, func(s sample) float64 { return s.perSecond })),
		p50Millis: median(r.column(id, func(s sample) float64 { return s.p50Millis })),
		p99Millis: median(r.column(id, func(s sample) float64 { return s.p99Millis })),
	}
	for i := range s.quantileMillis {
		s.quantileMillis[i] = math.NaN()
	}
	return s
}
