package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"coordd/resp"
)

// get reads the keys that set writes.
var get = []step{func(op operation, _ resp.Reply) []string {
	return []string{"GET", fmt.Sprintf("key:%012d", op.number%keyspace)}
}}

// withCluster starts a cluster for one use and tells which node leads its first
// group.
func withCluster(ctx context.Context, dir, binary string, nodes int, use func(sys *system, leader int) error, settings ...string) error {
	sys := &system{}
	defer func() { stopAll([]*system{sys}) }()
	if err := startCoordd(sys, dir, coorddThree, binary, nodes, settings...); err != nil {
		return err
	}
	if err := sys.await(ctx); err != nil {
		return err
	}
	leader, err := sys.leader(ctx)
	if err != nil {
		return err
	}
	return use(sys, leader)
}

func growClients(ctx context.Context, c *curves, dir, binary string) error {
	c.extras = costExtras
	return withCluster(ctx, dir, binary, 3, func(sys *system, leader int) error {
		addr := sys.nodes[leader].addr
		if err := fill(ctx, addr, keyspace, setKey); err != nil {
			return err
		}
		for _, n := range []int{1, 2, 5, 10, 20, 50, 100, 200, 500, 1000} {
			p := c.add(float64(n), strconv.Itoa(n))
			if err := c.runCosted(ctx, p, "SET", target{addr: addr, sys: sys}, n, 1, set); err != nil {
				return err
			}
			if err := c.run(ctx, p, "GET", addr, n, 1, get); err != nil {
				return err
			}
		}
		return nil
	})
}

// valueKeys are few, so that large values fit.
const valueKeys = 100

func growValues(ctx context.Context, c *curves, dir, binary string) error {
	c.extras = []extra{{"SET", "MB per second", "%.1f"}, {"GET", "MB per second", "%.1f"}}
	return withCluster(ctx, dir, binary, 3, func(sys *system, leader int) error {
		addr := sys.nodes[leader].addr
		for _, size := range []int{16, 128, 1 << 10, 8 << 10, 64 << 10, 256 << 10, 1 << 20} {
			value := strings.Repeat("x", size)
			key := func(op operation) string { return "value:" + strconv.Itoa(op.number%valueKeys) }
			write := []step{func(op operation, _ resp.Reply) []string { return []string{"SET", key(op), value} }}
			read := []step{func(op operation, _ resp.Reply) []string { return []string{"GET", key(op)} }}
			if err := fill(ctx, addr, 1, func(int) []string { return []string{"DEL", "value:0"} }); err != nil {
				return err
			}
			// Every key is there, of this size, before it is read.
			for i := range valueKeys {
				if _, err := ask(ctx, addr, "SET", "value:"+strconv.Itoa(i), value); err != nil {
					return err
				}
			}
			p := c.add(float64(size), sizeName(size))
			for _, l := range []struct {
				name  string
				steps []step
			}{{"SET", write}, {"GET", read}} {
				if err := c.run(ctx, p, l.name, addr, clients, 1, l.steps); err != nil {
					return err
				}
				p.extras[l.name] = p.samples[l.name].perSecond * float64(size) / 1e6
			}
		}
		return nil
	})
}

// sizeName is 16 B, 8 kB, 1 MB.
func sizeName(bytes int) string {
	switch {
	case bytes >= 1<<20:
		return fmt.Sprintf("%d MB", bytes>>20)
	case bytes >= 1<<10:
		return fmt.Sprintf("%d kB", bytes>>10)
	}
	return fmt.Sprintf("%d B", bytes)
}

const (
	keysAtOnce    = 1000    // keys that one command of growKeys makes
	weighableKeys = 100_000 // keys whose memory stands out from what the server has anyway
)

func growKeys(ctx context.Context, c *curves, dir, binary string) error {
	c.extras = []extra{{"resident", "bytes per key", "%.0f"}, {"self-reported", "bytes per key", "%.0f"}, {"snapshot", "s", "%.2f"}}
	return withCluster(ctx, dir, binary, 3, func(sys *system, leader int) error {
		addr := sys.nodes[leader].addr
		emptyResident, emptyUsed, err := memoryAtRest(ctx, sys.nodes[leader])
		if err != nil {
			return err
		}
		have := 0
		for n := 10_000; n <= 10_000_000; n *= 10 {
			if err := addKeys(ctx, addr, have, n); err != nil {
				return err
			}
			have = n
			if err := sys.await(ctx); err != nil {
				return err
			}
			resident, used, err := memoryAtRest(ctx, sys.nodes[leader])
			if err != nil {
				return err
			}
			p := c.add(float64(n), countName(n))
			if n >= weighableKeys {
				p.extras["resident"], p.extras["self-reported"] = (resident-emptyResident)/float64(n), (used-emptyUsed)/float64(n)
			}
			if err := c.run(ctx, p, "SET", addr, clients, 1, set); err != nil {
				return err
			}
			if err := setDuringSave(ctx, c, p, sys, leader); err != nil {
				return err
			}
		}
		return nil
	}, "--snapshot-entries", strconv.Itoa(noSnapshots), "--snapshot-bytes", "64gb")
}

// addKeys makes the keys from have to n-1, many by one command.
func addKeys(ctx context.Context, addr string, have, n int) error {
	conns, closeAll, err := dialAll(ctx, addr, 1)
	defer closeAll()
	if err != nil {
		return err
	}
	const together = 8 // commands on their way at once
	var cmds [][]string
	for first := have; first < n; first += keysAtOnce {
		cmd := []string{"MSET"}
		for i := first; i < min(first+keysAtOnce, n); i++ {
			cmd = append(cmd, fmt.Sprintf("key:%012d", i), "value-of-16-byte")
		}
		cmds = append(cmds, cmd)
		if len(cmds) < together && first+keysAtOnce < n {
			continue
		}
		if err := exchange(conns[0], cmds); err != nil {
			return errors.Join(ctx.Err(), err)
		}
		cmds = cmds[:0]
	}
	return nil
}

// countName is 10^4 and so on.
func countName(n int) string { return fmt.Sprintf("10^%d", len(strconv.Itoa(n))-1) }

// setDuringSave writes until the snapshots that were under way have ended, at
// least for pointTime.
func setDuringSave(ctx context.Context, c *curves, p *curvePoint, sys *system, leader int) error {
	over := make(chan struct{})
	saved := make(chan error, 1)
	stop := keepSaving(ctx, sys, leader)
	go func() { // ends after the snapshots, which ctx bounds
		select {
		case <-time.After(pointTime):
		case <-ctx.Done():
		}
		took, err := stop()
		p.extras["snapshot"] = median(took)
		close(over)
		saved <- err
	}()
	s, err := load{clients: clients, depth: 1, requests: math.MaxInt, steps: set, over: over}.run(ctx, sys.nodes[leader].addr)
	if err := errors.Join(err, <-saved); err != nil {
		return fmt.Errorf("%s, during a snapshot: %w", p.label, err)
	}
	c.keep(p, "SET during snapshots", s)
	return nil
}

func growNodes(ctx context.Context, c *curves, dir, binary string) error {
	c.extras = costExtras
	for n := 1; n <= 5; n++ {
		p := c.add(float64(n), strconv.Itoa(n))
		if err := withCluster(ctx, filepath.Join(dir, p.label), binary, n, func(sys *system, leader int) error {
			return c.runUsual(ctx, p, target{addr: sys.nodes[leader].addr, sys: sys})
		}); err != nil {
			return err
		}
	}
	return nil
}

// runUsual is SET and GET, one by one and 16 at once, and what SETs one by one
// cost.
func (c *curves) runUsual(ctx context.Context, p *curvePoint, to target) error {
	if err := fill(ctx, to.addr, keyspace, setKey); err != nil {
		return err
	}
	if err := c.runCosted(ctx, p, "SET -P 1", to, clients, 1, set); err != nil {
		return err
	}
	for _, depth := range depths {
		for _, l := range []struct {
			name  string
			steps []step
		}{{"SET", set}, {"GET", get}} {
			name := fmt.Sprintf("%s -P %d", l.name, depth)
			if _, measured := p.samples[name]; measured {
				continue
			}
			if err := c.run(ctx, p, name, to.addr, clients, depth, l.steps); err != nil {
				return err
			}
		}
	}
	return nil
}
