package offline

import (
	"fmt"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/store"
)

// RestoredQueue is a queue that will deliver jobs again, which the old cluster may have finished.
type RestoredQueue struct {
	DB       int    `json:"db"`
	Name     string `json:"name"`
	Ready    int    `json:"ready"`
	InFlight int    `json:"reserved_or_delayed"`
	Overdue  int    `json:"overdue_schedules"`
}

// restorePauseReason is what listings show for a queue that RestorePaused has paused.
const restorePauseReason = "restored from a backup"

// listedQueues returns the queues of an engine. It needs only their registry.
func listedQueues(e *commands.Engine) (queues []commands.QueueSummary) {
	e.Queues("*", func() bool { return true }, func(q commands.QueueSummary) { queues = append(queues, q) })
	return queues
}

// withBacklog returns the queues that have something to deliver.
func withBacklog(queues []commands.QueueSummary, backlogs *store.Backlogs) (found []RestoredQueue) {
	for _, q := range queues {
		if b := backlogs.Of(q.DB, q.Name); b != (store.Backlog{}) {
			found = append(found, RestoredQueue{DB: q.DB, Name: q.Name, Ready: b.Ready, InFlight: b.Hidden, Overdue: b.Overdue})
		}
	}
	return found
}

// pauseAll returns the log commands that pause queues until they are resumed. An earlier pause keeps its reason.
func pauseAll(queues []commands.QueueSummary, version int) (cmds [][]byte, err error) {
	if version < features.V8 {
		return nil, fmt.Errorf("the backup has feature version %d, which cannot pause queues; restore it as it is, "+
			"start the node on a port that the workers do not know, and pause them there", version)
	}
	for _, q := range queues {
		args := []string{"QUEUEPAUSE", q.Name}
		if !q.Paused && version >= features.V9 {
			args = append(args, "REASON", restorePauseReason)
		}
		cmds = append(cmds, core.EncodeCommand(nil, q.DB, args))
	}
	return cmds, nil
}
