package standalone

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"coordd/internal/statefulset"
	"coordd/internal/wait"
	"coordd/server/internal/node"
	"coordd/server/internal/settings"
)

const (
	podPollInterval = 2 * time.Second
	// scaleDownPatience is how long a stopping pod tries to reach the Kubernetes API.
	scaleDownPatience = 10 * time.Second
)

// pod keeps a node's membership in step with the StatefulSet of the Helm chart.
type pod struct {
	statefulset.Pod
	node     *node.Node
	settings *settings.Settings
}

// start is Node.Start, but fails if the StatefulSet is scaled meanwhile. The container then starts
// again with the new join list, instead of waiting for pods that will never run.
func (p pod) start(ctx context.Context) error {
	starting, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for first := 0; starting.Err() == nil; wait.Sleep(starting, podPollInterval) {
			if replicas, err := p.Replicas(starting); err == nil && first == 0 {
				first = replicas
			} else if err == nil && replicas != first {
				cancel(fmt.Errorf("the StatefulSet was scaled from %d to %d pods; restarting with its new settings", first, replicas))
			}
		}
	}()
	err := p.node.Start(starting)
	if err != nil && starting.Err() != nil {
		return context.Cause(starting)
	}
	return err
}

// servedFile holds the UID of the last pod that was ready on the data directory.
func (p pod) servedFile() string { return p.settings.Dir + ".pod" }

func (p pod) noteReady(ctx context.Context) {
	if _, err := p.node.WaitReady(ctx); err == nil {
		_ = os.WriteFile(p.servedFile(), []byte(p.UID), 0o600) // without it, a removed pod rejoins at once
	}
}

// leaveIfScaledAway precedes Node.Close.
func (p pod) leaveIfScaledAway() {
	var away bool
	var err error
	wait.Until(context.Background(), scaleDownPatience, 100*time.Millisecond, func() bool {
		away, err = p.ScaledAway(context.Background())
		return err == nil
	})
	if away {
		p.node.LeaveOnShutdown()
	} else if err != nil {
		p.node.Log().Warn("cannot tell whether this is a scale-down, so the node stays a member", "error", err)
	}
}

// retireDirectory follows Node.Close after a removal. A new pod on the volume of a removed member
// rejoins at its next start. One that an operator has removed while it ran stays out.
func (p pod) retireDirectory() error {
	if uid, _ := os.ReadFile(p.servedFile()); p.settings.SelfRepair != "yes" || string(uid) == p.UID {
		return nil
	}
	kept := p.settings.Dir + ".removed"
	p.node.Log().Warn("self-repair: this volume belongs to a removed member; the next start joins as a new one", "old_dir", kept)
	return errors.Join(os.RemoveAll(kept), os.Rename(p.settings.Dir, kept))
}
