package node

import (
	"context"
	"errors"
	"time"
)

// drainTimeout bounds how long a stopping node waits for running commands and for clients
// to take their replies. It covers an election at the default timeouts.
const drainTimeout = 2 * time.Second

// Close is the graceful shutdown. Call it once. A node that has failed, was removed or has not finished
// its start only releases what it holds.
func (n *Node) Close() error {
	if n.wire != nil && n.running.Err() == nil {
		n.withdraw(nil)
	}
	return n.release()
}

// withdraw is the first half of a requested stop. Its steps need the background tasks, so it ends
// those last. AwaitStop returns reason.
func (n *Node) withdraw(reason error) {
	n.stopServing()
	n.leaver.leaveIfWanted(n.running)
	n.stop(reason)
}

// stopServing gives up leadership while it answers the running commands and disconnects the clients.
// Both precede a removal: discovery names leaders, and a node that has left can answer nothing.
func (n *Node) stopServing() {
	n.stopRequested.Store(true)
	n.raft.BeginShutdown()
	n.wire.Drain(drainTimeout)
}

// release is the second half of a stop. It closes the ports and the data directory.
func (n *Node) release() error {
	n.stop(nil)
	if n.http.server != nil {
		defer n.http.server.Close() // probes get answers until the end
	}
	if n.dns != nil {
		n.dns.Close()
	}
	if n.wire != nil {
		n.wire.Close()
	}
	if n.raft.Node == nil {
		return nil
	}
	n.hub.Close()
	n.blocker.Close()
	err := n.raft.Close() // hands over what the node still leads
	n.shared.Flush()
	return errors.Join(n.leaver.failure(), err)
}

// Wait waits for the commands and background tasks that were running at Close.
func (n *Node) Wait() {
	n.tasks.Wait()
	n.logQueue.Flush()
}

// shutDown runs SHUTDOWN. It must not wait, since its caller is one of the running commands.
func (n *Node) shutDown() {
	n.tasks.Go(func() { n.withdraw(ErrShutdown) })
}

// Leave removes the node from the cluster, whatever leave-on-shutdown says, and waits no longer than
// ctx allows. The caller then calls Close.
func (n *Node) Leave(ctx context.Context) error {
	defer n.leaver.cancel()
	n.stopServing()
	return n.leaver.leave(ctx)
}

// LeaveOnShutdown turns that setting on.
func (n *Node) LeaveOnShutdown() { n.leaver.wanted.Store(true) }

// ForceStop ends the wait of leave-on-shutdown. Close then fails, unless the node has left.
func (n *Node) ForceStop() { n.leaver.forced.Store(true) }

// Abort makes the node fall silent as in a crash. The caller then calls Close.
func (n *Node) Abort() {
	n.leaver.cancel()
	n.wire.Close()
	n.raft.Abort()
}

// drainForRemoval is stopServing for a node that others remove. Its groups replace it as their leader
// themselves. The client that has asked this node for the removal stays, to get the reply.
func (n *Node) drainForRemoval() {
	if n.wired.Load() {
		n.leaver.leaving.Store(true)
		n.wire.DrainExcept(drainTimeout, n.maintainer.RemoverID())
	}
}

// watchRemoval stops a node that others have removed.
func (n *Node) watchRemoval(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-n.raft.Left():
		if n.stopRequested.Load() {
			return
		}
		n.log.Error("this node was removed from the cluster (by CLUSTER FORGET, leave-on-shutdown or remove-dead-after) and is stopping; to add it again, keep its data directory and start it with --join and another --dir")
		n.drainForRemoval()
		n.maintainer.AwaitRemover(ctx)
		n.stop(ErrRemoved)
	}
}
