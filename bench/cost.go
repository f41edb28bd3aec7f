package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// cost is the CPU time per request of one measurement.
type cost struct {
	total    float64 // us, of all nodes
	asked    float64 // us, of the node that the load is sent to
	others   float64 // us, of each other node of the system; NaN: there is none
	perEntry float64 // requests in an entry of the log; NaN: the system has none that we know of
}

func unknownCost() cost { return cost{math.NaN(), math.NaN(), math.NaN(), math.NaN()} }

// counters are what a system has used up so far.
type counters struct {
	cpu     []time.Duration // by node
	entries int
}

// readCounters asks the kernel, and coordd how long its log is.
func readCounters(ctx context.Context, to target) (c counters, err error) {
	for _, node := range to.sys.nodes {
		used, err := node.cpuTime()
		if err != nil {
			return c, err
		}
		c.cpu = append(c.cpu, used)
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
	c := unknownCost()
	others, n := 0.0, 0
	for i, node := range to.sys.nodes {
		used := float64(after.cpu[i]-before.cpu[i]) / float64(time.Microsecond) / float64(requests)
		if node.addr == to.addr {
			c.asked = used
		} else {
			others, n = others+used, n+1
		}
	}
	c.total = c.asked + others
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

// cpuTime is the CPU time of the process and of its children that have ended, such as Redis's
// AOF rewrites. It works only on Linux.
func (p *process) cpuTime() (time.Duration, error) {
	pid := p.Cmd.Process.Pid
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	children, err := parseChildrenTime(string(stat))
	if err != nil {
		return 0, err
	}
	var own unix.Timespec
	err = unix.ClockGettime(int32(^pid<<3|2), &own) // the ID that clock_getcpuclockid(3) returns
	return time.Duration(own.Nano()) + children, err
}

// parseChildrenTime adds the fields cutime and cstime of /proc/PID/stat, which count hundredths
// of a second. The name before them may contain spaces and parentheses.
func parseChildrenTime(stat string) (time.Duration, error) {
	const cutime, cstime = 13, 14 // after the name
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
	if len(fields) <= cstime {
		return 0, errors.New("/proc/PID/stat has too few fields")
	}
	user, userErr := strconv.ParseInt(fields[cutime], 10, 64)
	system, systemErr := strconv.ParseInt(fields[cstime], 10, 64)
	return time.Duration(user+system) * 10 * time.Millisecond, errors.Join(userErr, systemErr)
}

// measureCost runs a load, and adds the CPU time that the system uses until it is idle again.
// Where the kernel does not report that, the cost is unknown.
func measureCost(ctx context.Context, to target, run func() (sample, error)) (sample, error) {
	before, beforeErr := readCounters(ctx, to)
	s, err := run()
	if err == nil {
		err = to.sys.awaitIdle(ctx)
	}
	if err != nil {
		return s, err
	}
	s.cost = unknownCost()
	if after, err := readCounters(ctx, to); err == nil && beforeErr == nil {
		s.cost = costOf(to, before, after, s.operations)
	}
	return s, nil
}
