package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
)

const (
	// lastNodeGrace is how long the last node stays for the others to ask it whether they have left.
	lastNodeGrace    = 2 * time.Second
	leaveLogInterval = 5 * time.Second
)

// Leave implements raftfsm.Node.Leave.
func (a *Admin) Leave(ctx context.Context) error {
	if err := a.RequestRemoval(ctx, a.Self.ID); err != nil {
		return err
	}
	select {
	case <-a.departure.Left:
		return nil
	case <-a.Context.Done():
		return cluster.ErrStopping
	case <-ctx.Done():
		return fmt.Errorf("node %s has not left all groups yet; keep it running", a.Self.ID)
	}
}

// LeaveBeforeClose implements raftfsm.Node.LeaveBeforeClose.
func (a *Admin) LeaveBeforeClose(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var refusal atomic.Pointer[error]
	obstacle := func() error {
		if err := refusal.Load(); err != nil && !a.Registry.IsRemoved(a.Self.ID) {
			return *err
		}
		return a.leaveProgress()
	}
	go wait.Every(ctx, leaveLogInterval, func() {
		a.Log.Warn("waiting to leave the cluster, which still needs this node's data directory; "+
			"to stop without leaving, send SIGTERM again, or call Kill in a Go program", "reason", obstacle())
	})
	hadPeers := len(a.Groups.Nodes()) > 1
	for !a.departure.done() {
		if a.Context.Err() != nil {
			return cluster.ErrStopping
		}
		if len(a.Groups.Nodes()) == 1 && a.inMetaGroup(a.Self.ID) {
			if hadPeers {
				wait.Sleep(ctx, lastNodeGrace)
			}
			return errLastMember
		}
		if err := a.Leave(ctx); isRefusal(err) {
			refusal.Store(&err)
		}
		if !a.pause(ctx) && !a.departure.done() {
			return obstacle()
		}
	}
	return nil
}

// leaveProgress says how far this node's removal has come.
func (v *View) leaveProgress() error {
	if !v.Registry.IsRemoved(v.Self.ID) {
		return fmt.Errorf("the removal has not been recorded: %w", cluster.ErrUnavailable)
	}
	waits := []string{"the removal has begun, but some groups may still include this node"}
	for _, group := range v.Groups.Required()[1:] {
		servers := v.Groups.Servers(group)
		if !cluster.HasServer(servers, v.Self.ID) {
			continue
		}
		receivers := slices.DeleteFunc(slices.Clone(v.Registry.Placement().Replicas[group]), func(id string) bool { return cluster.HasVoter(servers, id) })
		if len(receivers) > 0 {
			waits = append(waits, fmt.Sprintf("group %d is being copied to %v", group, receivers))
		} else {
			waits = append(waits, fmt.Sprintf("group %d has not dropped it yet", group))
		}
	}
	return errors.New(strings.Join(waits, "; "))
}
