package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// cost is the CPU time per request of one measurement.
type cost struct {
	asked    float64 // us, of the node that the load is sent to
	others   float64 // us, of each other node of the system; NaN: there is none
	perEntry float64 // requests in an entry of the log; NaN: the system has none that we know of
}

// costRows are the rows whose cost is shown, at every depth.
var costRows = []string{"SET", "GET", leaseGet, "INCR"}

// costColumns are the systems it is shown of.
var costColumns = []string{redisReplicas, coorddOne, coorddThree, coorddFollower}

// counters are what a system has used up so far.
type counters struct {
	processor []time.Duration // by node
	entries   int
}

// readCounters asks the kernel, and coordd how long its log is.
func readCounters(ctx context.Context, to target) (c counters, err error) {
	for _, node := range to.sys.nodes {
		used, err := node.processorTime()
		if err != nil {
			return c, err
		}
		c.processor = append(c.processor, used)
	}
	if to.sys.kind != coorddKind {
		return c, nil
	}
	info, err := ask(ctx, to.addr, "INFO", "raft")
	if err != nil {
		return c, err
	}
	c.entries, err = parseApplied(info)
	return c, err
}

// costOf compares the counters before and after so many requests.
func costOf(to target, before, after counters, requests int) cost {
	c := cost{asked: math.NaN(), others: math.NaN(), perEntry: math.NaN()}
	others, n := 0.0, 0
	for i, node := range to.sys.nodes {
		used := float64(after.processor[i]-before.processor[i]) / float64(time.Microsecond) / float64(requests)
		if node.addr == to.addr {
			c.asked = used
		} else {
			others, n = others+used, n+1
		}
	}
	if n > 0 {
		c.others = others / float64(n)
	}
	if entries := after.entries - before.entries; entries > 0 {
		c.perEntry = float64(requests) / float64(entries)
	}
	return c
}

var appliedOfGroup = regexp.MustCompile(`(?m)^raft_group_1:.*\bapplied=(\d+)`)

// parseApplied finds how many entries the first group has applied.
func parseApplied(info string) (int, error) {
	found := appliedOfGroup.FindStringSubmatch(info)
	if found == nil {
		return 0, errors.New("INFO raft does not tell what is applied")
	}
	return strconv.Atoi(found[1])
}

// processorTime is what a process has used of all processors, in steps of 10 ms.
func (p *process) processorTime() (time.Duration, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Cmd.Process.Pid))
	if err != nil {
		return 0, err
	}
	return parseProcessorTime(string(stat))
}

// parseProcessorTime adds up the fields utime and stime of /proc/PID/stat, which
// count hundredths of a second. The name before them may hold blanks and brackets.
func parseProcessorTime(stat string) (time.Duration, error) {
	const utime, stime = 11, 12 // after the name
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
	if len(fields) <= stime {
		return 0, errors.New("/proc/PID/stat has too few fields")
	}
	user, err := strconv.ParseInt(fields[utime], 10, 64)
	if err != nil {
		return 0, err
	}
	system, err := strconv.ParseInt(fields[stime], 10, 64)
	return time.Duration(user+system) * 10 * time.Millisecond, err
}

// measureCost is measure, and keeps what it has cost. Where the kernel does not
// tell, there is a figure without a cost.
func (t turn) measureCost(ctx context.Context, to target, w workload, requests int) (sample, error) {
	before, beforeErr := readCounters(ctx, to)
	s, err := measure(ctx, to, w, t.depth, requests)
	if err != nil || beforeErr != nil {
		return s, err
	}
	if after, err := readCounters(ctx, to); err == nil {
		id := cell{w.name, t.depth, to.name}
		t.res.costs[id] = append(t.res.costs[id], costOf(to, before, after, requests))
	}
	return s, nil
}

func (r *report) renderCosts(b *bytes.Buffer) {
	fmt.Fprintf(b, "## CPU time\n\nUser and system CPU microseconds per request, on the node that receives the load and on each other node.\n"+
		"Requests per log entry are in parentheses.\n\n| | %s |\n| --- |%s\n",
		strings.Join(costColumns, " | "), strings.Repeat(" ---: |", len(costColumns)))
	for _, depth := range depths {
		for _, row := range costRows {
			fmt.Fprintf(b, "| %s -P %d |", row, depth)
			for _, column := range costColumns {
				fmt.Fprintf(b, " %s |", r.cost(cell{row, depth, column}))
			}
			fmt.Fprintln(b)
		}
	}
	fmt.Fprintln(b)
}

// cost is the text of one cell.
func (r *report) cost(id cell) string {
	middle := func(value func(cost) float64) float64 { return r.results.medianCost(id, value) }
	return figure(middle(func(c cost) float64 { return c.asked }), "%.1f") +
		ifKnown(middle(func(c cost) float64 { return c.others }), ", %.1f") +
		ifKnown(middle(func(c cost) float64 { return c.perEntry }), " (%.0f)")
}

// medianCost is the median of one value over the rounds in which it is known.
func (r *results) medianCost(id cell, value func(cost) float64) float64 {
	var all []float64
	for _, c := range r.costs[id] {
		if v := value(c); !math.IsNaN(v) {
			all = append(all, v)
		}
	}
	return median(all)
}
