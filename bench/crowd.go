package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"time"
)

// How long snapshots hold up many clients: three nodes hold 1,000,000 keys, 50
// clients write, and meanwhile all nodes take one snapshot after another, or none.
const (
	crowdTurns = 2               // of both, one after the other
	crowdTime  = 8 * time.Second // of each row
	crowdLimit = 3 * time.Minute
)

// crowdRow is one line of the table.
type crowdRow struct {
	saves []float64 // seconds that each snapshot of the leader took
	sample
}

// measureCrowd gives rows without snapshots and with them, in turn.
func measureCrowd(ctx context.Context, dir, binary string) (rows []crowdRow, err error) {
	ctx, cancel := context.WithTimeout(ctx, crowdLimit)
	defer cancel()
	sys := &system{}
	defer func() { stopAll([]*system{sys}) }()
	// Snapshots are taken when they are asked for only.
	if err := startCoordd(sys, filepath.Join(dir, "crowd"), coorddThree, binary, 3,
		"--snapshot-entries", fmt.Sprint(noSnapshots), "--snapshot-bytes", "16gb"); err != nil {
		return nil, err
	}
	if err := sys.await(ctx); err != nil {
		return nil, err
	}
	leader, err := sys.leader(ctx)
	if err != nil {
		return nil, err
	}
	addr := sys.nodes[leader].addr
	if err := fill(ctx, addr, pauseSize, setKey); err != nil {
		return nil, err
	}
	for turn := range 2 * crowdTurns {
		if err := sys.await(ctx); err != nil {
			return rows, err
		}
		row := crowdRow{}
		stop := func() ([]float64, error) { return nil, nil }
		if turn%2 == 1 {
			stop = keepSaving(ctx, sys, leader)
		}
		over, end := atMost(crowdTime)
		row.sample, err = load{clients: clients, depth: 1, requests: math.MaxInt, steps: set, over: over}.run(ctx, addr)
		end()
		if err != nil {
			return rows, err
		}
		if row.saves, err = stop(); err != nil {
			return rows, fmt.Errorf("SAVE: %w", err)
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// keepSaving has all nodes take snapshots, together as they do by themselves, one
// after another, until stop is called. That waits for the last one and tells how
// long each took on the node that leads.
func keepSaving(ctx context.Context, sys *system, leader int) (stop func() ([]float64, error)) {
	over, ended := make(chan struct{}), make(chan struct{})
	var took []float64
	var failed error
	go func() { // ends after stop, or with the first error
		defer close(ended)
		for {
			seconds, err := saveAll(ctx, sys, leader)
			if err != nil {
				failed = err
				return
			}
			took = append(took, seconds)
			select {
			case <-over:
				return
			default:
			}
		}
	}()
	return func() ([]float64, error) {
		close(over)
		<-ended
		return took, failed
	}
}

// saveAll takes a snapshot on every node at the same time; the time is the
// leader's.
func saveAll(ctx context.Context, sys *system, leader int) (seconds float64, err error) {
	errs := make(chan error, len(sys.nodes))
	began := time.Now()
	for i, node := range sys.nodes {
		go func() { // ends with its snapshot or with ctx
			_, err := ask(ctx, node.addr, "SAVE")
			if i == leader {
				seconds = time.Since(began).Seconds()
			}
			errs <- err
		}()
	}
	for range sys.nodes {
		err = errors.Join(err, <-errs)
	}
	return seconds, err
}
