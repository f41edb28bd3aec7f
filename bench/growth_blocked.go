package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"coordd/resp"
)

const (
	wakeTrials = 200
	blockWait  = time.Minute // until all clients wait
	weighable  = 1000        // clients whose memory stands out from what the server has anyway
)

// growBlocked keeps the clients of a point for the next, which has more.
func growBlocked(ctx context.Context, c *curves, dir, binary string) error {
	c.extras = []extra{{"wake, p50", "ms", "%.2f"}, {"wake, p99", "ms", "%.2f"}, {"resident", "kB per client", "%.1f"}}
	return withCluster(ctx, dir, binary, 3, func(sys *system, leader int) error {
		node := sys.nodes[leader]
		var waiting []*resp.Client
		var before float64 // resident bytes when nobody waits
		for _, n := range []int{0, 10, 100, 1000, 10_000} {
			more, closeAll, err := dialAll(ctx, node.addr, n-len(waiting))
			defer closeAll()
			if err != nil {
				return fmt.Errorf("%d clients (does ulimit -n allow as many files?): %w", n, err)
			}
			for _, w := range more {
				if err := block(w, len(waiting)); err != nil {
					return err
				}
				waiting = append(waiting, w)
			}
			if err := awaitBlocked(ctx, node.addr, n); err != nil {
				return err
			}
			p := c.add(float64(n), strconv.Itoa(n))
			if n >= weighable {
				resident, _, err := memoryAtRest(ctx, node)
				if err != nil {
					return err
				}
				p.extras["resident"] = (resident - before) / float64(n) / 1000
			}
			if err := c.run(ctx, p, "SET", node.addr, clients, 1, set); err != nil {
				return err
			}
			if n == 0 {
				if before, _, err = memoryAtRest(ctx, node); err != nil {
					return err
				}
				continue
			}
			woken, err := timeWakes(ctx, node.addr, waiting)
			if err != nil {
				return err
			}
			p.extras["wake, p50"], p.extras["wake, p99"] = millis(percentile(woken, 0.5)), millis(percentile(woken, 0.99))
		}
		return nil
	}, "--maxclients", "20000")
}

func listOf(client int) string { return "blocked:" + strconv.Itoa(client) }

// block has a client wait for its list.
func block(c *resp.Client, client int) error {
	if err := c.Send("BLPOP", listOf(client), "0"); err != nil {
		return err
	}
	return c.Flush()
}

// awaitBlocked returns when the server says that n clients wait.
func awaitBlocked(ctx context.Context, addr string, n int) error {
	ctx, cancel := context.WithTimeout(ctx, blockWait)
	defer cancel()
	for {
		info, err := ask(ctx, addr, "INFO", "clients")
		if err != nil {
			return err
		}
		blocked, err := parseInfo(info, "blocked_clients")
		if err != nil || int(blocked) == n {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%.0f of %d clients wait: %w", blocked, n, ctx.Err())
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// timeWakes gives clients an element, one after another, and has them wait again.
func timeWakes(ctx context.Context, addr string, waiting []*resp.Client) (took []time.Duration, err error) {
	conns, closeAll, err := dialAll(ctx, addr, 1)
	defer closeAll()
	if err != nil {
		return nil, err
	}
	for i := range wakeTrials {
		client := i % len(waiting)
		began := time.Now()
		if err := conns[0].Send("LPUSH", listOf(client), "element"); err != nil {
			return nil, err
		}
		if err := conns[0].Flush(); err != nil {
			return nil, err
		}
		if _, err := receive(waiting[client]); err != nil {
			return nil, errors.Join(ctx.Err(), err)
		}
		took = append(took, time.Since(began))
		if _, err := receive(conns[0]); err != nil {
			return nil, errors.Join(ctx.Err(), err)
		}
		if err := block(waiting[client], client); err != nil {
			return nil, err
		}
		if client == len(waiting)-1 { // the first is asked again: it must wait by then
			if err := awaitBlocked(ctx, addr, len(waiting)); err != nil {
				return nil, err
			}
		}
	}
	return took, nil
}
