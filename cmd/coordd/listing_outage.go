package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/health"
	"coordd/internal/wait"
)

// This file lets a listing do without a quorum. A READONLY reply does not say whether a leader has
// confirmed it, so a listing starts with ordinary reads. While one of them is overdue, the listing is
// repeated with READONLY. That overtakes a read that waits for a leader, but not one that is merely slow.

const (
	// overdueAfter is how long a read may take before the listing is repeated.
	overdueAfter = time.Second
	// copyDelay is how much longer a leader has to answer. Together they outlast an election.
	copyDelay = 750 * time.Millisecond
	// copyLead is the least time by which a copy must be ahead, since a node that has paused answers both at once.
	copyLead = 250 * time.Millisecond
	// copyLoginTimeout keeps a frozen node in --addr from holding up the news that no other has a copy.
	copyLoginTimeout = 2 * time.Second
)

var errNoCopy = errors.New("has no copy")

// fetchFunc runs a whole listing. It is called concurrently, with different connections.
type fetchFunc func(*remote.Conn) (listed, error)

type listingAttempt struct {
	listed
	err error
}

// readListing returns current rows if it can, and otherwise those of a node's copy.
func (db *database) readListing(ctx context.Context, fetch fetchFunc) (listed, error) {
	reading, abandon := context.WithCancel(ctx)
	defer abandon()
	conn, err := db.dial(reading)
	if err != nil {
		return listed{}, err
	}
	defer conn.Close()
	substitutes := make(chan listingAttempt, 1)
	conn.WhileWaiting = func(waiting context.Context) {
		if !wait.Sleep(waiting, overdueAfter) {
			return
		}
		rows, err := db.readSubstitute(waiting, conn.Addr, fetch)
		if err != nil && !errors.Is(err, errNoCopy) {
			return // the overdue read may still succeed
		}
		select {
		case substitutes <- listingAttempt{rows, err}:
			abandon()
		default:
		}
	}
	rows, err := fetch(conn)
	switch {
	case err == nil:
		return rows, nil
	case len(substitutes) > 0:
		substitute := <-substitutes
		return substitute.listed, substitute.err
	case remote.Code(err) != "CLUSTERDOWN" && !errors.Is(err, os.ErrDeadlineExceeded):
		return listed{}, err
	}
	rows, copyErr := db.readSubstitute(ctx, conn.Addr, fetch) // a short timeout may have come first
	if copyErr != nil {
		return listed{}, fmt.Errorf("%w; no copy could be read either: %w", err, copyErr)
	}
	return rows, nil
}

// readSubstitute reads the copy of each node in --addr. It prefers current rows, which another node
// has if only the overdue one is cut off.
func (db *database) readSubstitute(ctx context.Context, overdue string, fetch fetchFunc) (listed, error) {
	servers, err := db.PerServer()
	if err != nil {
		return listed{}, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	copies, current := make(chan listingAttempt, len(servers)), make(chan listed, len(servers))
	for addr, options := range servers {
		node := &database{options, db.number}
		go func() { copies <- node.readCopy(ctx, fetch) }()
		if addr != overdue {
			go node.offerCurrent(ctx, fetch, current)
		}
	}
	var (
		best     listingAttempt
		failures []error
		decided  <-chan time.Time
		earliest = time.Now().Add(copyDelay)
	)
	for {
		select {
		case rows := <-current:
			return rows, nil
		case attempt := <-copies:
			if best.isStale() {
				continue
			}
			if attempt.err != nil {
				failures = append(failures, attempt.err)
				attempt = listingAttempt{err: errors.Join(failures...)}
			}
			best = attempt
			if best.isStale() || len(failures) == len(servers) {
				decided = time.After(max(copyLead, time.Until(earliest)))
			}
		case <-decided:
			return best.listed, best.err
		case <-ctx.Done():
			return listed{}, ctx.Err()
		}
	}
}

// offerCurrent sends the rows of ordinary reads, if those succeed.
func (db *database) offerCurrent(ctx context.Context, fetch fetchFunc, current chan<- listed) {
	conn, err := db.dial(ctx)
	if err != nil {
		return
	}
	defer conn.Close()
	if rows, err := fetch(conn); err == nil {
		current <- rows
	}
}

// readCopy fails with errNoCopy rather than wait for a group that neither has a quorum nor is on the node.
func (db *database) readCopy(ctx context.Context, fetch fetchFunc) listingAttempt {
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	login := time.AfterFunc(copyLoginTimeout, func() { giveUp(fmt.Errorf("a node in --addr did not answer within %v", copyLoginTimeout)) })
	conn, err := db.dial(ctx)
	login.Stop()
	if err != nil {
		return listingAttempt{err: cmp.Or(context.Cause(ctx), err)}
	}
	defer conn.Close()
	if err := conn.AllowStaleReads(); err != nil {
		return listingAttempt{err: err}
	}
	conn.WhileWaiting = func(waiting context.Context) {
		if !wait.Sleep(waiting, copyLead) {
			return
		}
		if lost := db.lostGroups(waiting); len(lost) > 0 {
			giveUp(fmt.Errorf("%s %w of group %d, which has no quorum; give --addr a node that has one, as coordd status shows",
				conn.Addr, errNoCopy, lost[0]))
		}
	}
	rows, err := fetch(conn)
	if err != nil {
		return listingAttempt{err: cmp.Or(context.Cause(ctx), err)}
	}
	rows.copyOf = conn.Addr
	return listingAttempt{listed: rows}
}

// lostGroups returns the data groups without a quorum of which the node has no replica, if the user may ask.
func (db *database) lostGroups(ctx context.Context) (ids []int) {
	conn, err := db.Dial(ctx)
	if err != nil {
		return nil
	}
	defer conn.Close()
	report, err := fetchStatus(conn)
	self := slices.IndexFunc(report.Nodes, func(n health.Node) bool { return n.ID == report.ReportedBy })
	if err != nil || self < 0 {
		return nil
	}
	for _, g := range report.Groups {
		lacksQuorum := !g.Available && !electing(g)
		if lacksQuorum && g.SlotCount() > 0 && !slices.Contains(report.Nodes[self].Hosts, g.ID) {
			ids = append(ids, g.ID)
		}
	}
	return ids
}
