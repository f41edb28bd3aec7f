package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// What 1,000,000 small strings cost: the memory they take, and the time until a
// server that is started again has them.
const (
	largeKeys     = 1_000_000
	largeRestarts = 5
	largeLimit    = 4 * time.Minute
	startPoll     = 2 * time.Millisecond
	restWithin    = 30 * time.Second // until memory has stopped changing
)

// largeRow is what was measured of one system.
type largeRow struct {
	name     string
	resident float64   // bytes a key that the process has grown by
	used     float64   // bytes a key by the server's own count
	restarts []float64 // seconds from the start until all keys are there
}

// measureLarge measures Redis and one node of coordd, which take turns.
func measureLarge(ctx context.Context, dir, binary string) (rows []largeRow, err error) {
	ctx, cancel := context.WithTimeout(ctx, largeLimit)
	defer cancel()
	systems := []*system{{}, {}}
	defer func() { stopAll(systems) }()
	if err := startRedis(systems[0], filepath.Join(dir, "large-redis"), redisAlone, "redis-server", 0); err != nil {
		return nil, err
	}
	if err := startCoordd(systems[1], filepath.Join(dir, "large-coordd"), coorddOne, binary, 1); err != nil {
		return nil, err
	}
	for _, sys := range systems {
		row, err := measureMemory(ctx, sys)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", sys.name, err)
		}
		rows = append(rows, row)
	}
	for range largeRestarts {
		for i, sys := range systems {
			took, err := restart(ctx, sys)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", sys.name, err)
			}
			rows[i].restarts = append(rows[i].restarts, took.Seconds())
		}
	}
	return rows, nil
}

// measureMemory fills a server that is empty.
func measureMemory(ctx context.Context, sys *system) (largeRow, error) {
	row := largeRow{name: sys.name}
	if err := sys.await(ctx); err != nil {
		return row, err
	}
	node := sys.nodes[0]
	resident, used, err := memoryAtRest(ctx, node)
	if err != nil {
		return row, err
	}
	if err := fill(ctx, node.addr, largeKeys, setKey); err != nil {
		return row, err
	}
	if err := sys.await(ctx); err != nil {
		return row, err
	}
	residentFull, usedFull, err := memoryAtRest(ctx, node)
	row.resident, row.used = (residentFull-resident)/largeKeys, (usedFull-used)/largeKeys
	return row, err
}

// memoryAtRest is what a process has when it no longer changes: a server may
// still be writing a snapshot, and Go gives memory back little by little.
func memoryAtRest(ctx context.Context, node *process) (resident, used float64, err error) {
	last := node.residentBytes()
	for deadline := time.Now().Add(restWithin); time.Now().Before(deadline); {
		select {
		case <-ctx.Done():
			return 0, 0, ctx.Err()
		case <-time.After(3 * time.Second):
		}
		// A throttled snapshot holds on to old data while the resident size hardly changes.
		if info, _ := ask(ctx, node.addr, "INFO", "persistence"); strings.Contains(info, "rdb_bgsave_in_progress:1") {
			deadline = time.Now().Add(restWithin)
			continue
		}
		now := node.residentBytes()
		if now >= last-last/100 && now <= last+last/100 {
			break
		}
		last = now
	}
	info, err := ask(ctx, node.addr, "INFO", "memory")
	if err != nil {
		return 0, 0, err
	}
	usedBytes, err := parseInfo(info, "used_memory")
	return float64(node.residentBytes()), usedBytes, err
}

// parseInfo finds a number on a page of INFO.
func parseInfo(info, field string) (float64, error) {
	for line := range strings.Lines(info) {
		if value, found := strings.CutPrefix(strings.TrimSpace(line), field+":"); found {
			return strconv.ParseFloat(value, 64)
		}
	}
	return 0, fmt.Errorf("INFO has no %s", field)
}

// restart stops a server and times until it has all its keys again.
func restart(ctx context.Context, sys *system) (time.Duration, error) {
	sys.nodes[0].Stop()
	began := time.Now()
	node, err := sys.nodes[0].again()
	if err != nil {
		return 0, err
	}
	sys.nodes[0] = node
	for {
		size, err := ask(ctx, node.addr, "DBSIZE")
		if n, bad := strconv.Atoi(size); err == nil && bad == nil && n >= largeKeys {
			return time.Since(began), nil
		}
		select {
		case <-ctx.Done():
			return 0, errors.Join(ctx.Err(), err)
		case <-node.Done():
			return 0, node.Ended()
		case <-time.After(startPoll):
		}
	}
}
