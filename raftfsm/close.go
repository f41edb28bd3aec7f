package raftfsm

import (
	"errors"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// abandonAfter is how long Close waits for a failed node, whose disk may never respond.
const abandonAfter = 5 * time.Second

// Close transfers leadership if that is quick, takes a snapshot if that speeds up the
// next start, and releases the node's goroutines, connections and files. It must be
// called once, also after a fatal error.
//
// If a disk write is stuck, Close returns an error and the data directory stays locked
// until that write returns.
func (n *Node) Close() error {
	done := make(chan error, 1)
	go func() { done <- n.shutdown() }()
	select {
	case err := <-done:
		return err
	case <-n.failed:
	}
	select {
	case err := <-done:
		return err
	case <-time.After(abandonAfter):
		return fmt.Errorf("data directory %s stays locked until a blocked operation returns: %w", n.cfg.Dir, n.failure())
	}
}

func (n *Node) shutdown() error {
	n.cancel()
	n.hosting.Lock() // waits for a replica that is being created or deleted
	groups := n.allGroups()
	n.hosting.Unlock()
	if n.failure() == nil {
		n.handOver()
		for _, g := range groups {
			g.shortenStart()
		}
	}
	n.disconnect()
	n.confirmer.close()
	n.caller.Close()
	n.groupCaller.Close()
	n.entryCaller.Close()
	n.heartbeatCaller.Close()
	errs := closeAll(groups)
	if n.listener != nil {
		errs = append(errs, n.listener.Close())
	}
	n.wg.Wait()
	if n.journal != nil {
		errs = append(errs, n.journal.Close())
	}
	if n.stable != nil {
		errs = append(errs, n.stable.Close())
	}
	return errors.Join(append(errs, n.folder.Close())...)
}

// disconnect closes all peer connections and tells all groups to stop, without waiting.
func (n *Node) disconnect() {
	n.link.Close()
	n.closeRoutes()
	if n.listener != nil {
		n.listener.Stop()
	}
	for _, g := range n.allGroups() {
		g.stop()
	}
}

// closeAll closes groups in parallel, so that a slow one does not delay the others.
func closeAll(groups []*Group) []error {
	errs := make([]error, len(groups))
	var closing sync.WaitGroup
	for i, g := range groups {
		closing.Go(func() { errs[i] = g.close() })
	}
	closing.Wait()
	return errs
}

// stop fails pending reads and tells the group's goroutines and raft to exit.
func (g *Group) stop() {
	g.stopOnce.Do(func() {
		close(g.closed)
		g.direct.Close()
		g.raftStopped = g.raft.Shutdown()
	})
}

// close stops the group, waits for its goroutines and closes its log.
func (g *Group) close() error {
	g.stop()
	err := g.raftStopped.Error()
	g.running.Wait()
	g.fsm.trace.close()
	return errors.Join(err, g.trans.Close(), g.logs.Close())
}

// await waits for a raft request, or until the group stops.
func (g *Group) await(f raft.Future) error {
	err := awaitFuture(f, g.closed)
	if g.isClosed() {
		return raft.ErrRaftShutdown // a failed node skips entries that raft reports as applied
	}
	return err
}

// awaitFuture waits for f, or until cancel is closed. At shutdown raft never resolves the
// futures still queued for the state machine, so a plain wait would leak its goroutine.
// Futures have a ShutdownCh field for this, but raft sets it only on internal ones and
// does not export their types. TestAwaitFutureIsCancelled checks this against the library.
func awaitFuture(f raft.Future, cancel chan struct{}) error {
	if v := reflect.ValueOf(f); v.Kind() == reflect.Pointer { // the others are already resolved
		v.Elem().FieldByName("ShutdownCh").Set(reflect.ValueOf(cancel))
	}
	return f.Error()
}
