package raftfsm

import (
	"errors"
	"fmt"
	"time"

	"coordd/raftfsm/internal/leadership"
)

// abandonAfter is how long Close waits for a failed node, whose disk may never respond.
const abandonAfter = 5 * time.Second

// BeginShutdown makes the node hand over its groups, and lead from then on only where no other voter can.
// It does not wait. The node votes and serves requests until Close.
func (n *Node) BeginShutdown() {
	n.stopping.Store(true)
	n.activity.Notify()
}

// Close is a graceful shutdown. It transfers leadership if that is quick, takes a snapshot if that
// speeds up the next start, and releases the node's goroutines, connections and files. It must be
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
	groups := n.host.settled()
	if n.failure() == nil {
		leadership.ResignAll(n.leaderships())
		for _, g := range groups {
			g.snapshots.BeforeStop()
		}
	}
	n.disconnect()
	close(n.closed)
	n.peers.Close()
	n.env.Disconnect()
	err := closeAll(groups)
	if n.listener != nil {
		err = errors.Join(err, n.listener.Close())
	}
	n.running.Wait()
	return errors.Join(err, n.env.Close(), n.dir.Close())
}

// disconnect closes all peer connections and tells all groups to stop, without waiting.
func (n *Node) disconnect() {
	n.dialer.Link.Close()
	n.routes.Close()
	if n.listener != nil {
		n.listener.Stop()
	}
	for _, l := range n.routes.Locals() {
		l.Stop()
	}
}

// fatal halts the node and reports the first cause to Config.Fatal.
func (n *Node) fatal(err error) {
	if n.halt(err) && n.cfg.Fatal != nil {
		n.cfg.Fatal(err)
	}
}

// Abort stops the node abruptly, as a fatal error does, but without calling Config.Fatal.
// The Close that must follow neither transfers leadership nor takes a snapshot.
func (n *Node) Abort() { n.halt(errors.New("the node was aborted")) }

// halt stops the node permanently. When it returns, on any goroutine, nothing can leave
// the node any more. It waits for no goroutine, because raft's own call it.
func (n *Node) halt(err error) (first bool) {
	n.haltOnce.Do(func() {
		first = true
		n.cancel()
		n.disconnect()
		n.fatalErr.Store(&err) // only now: a replica hides errors from raft once it sees this
		close(n.failed)
	})
	return first
}

// failure returns the fatal error that stopped the node, if any.
func (n *Node) failure() error {
	if err := n.fatalErr.Load(); err != nil {
		return *err
	}
	return nil
}
