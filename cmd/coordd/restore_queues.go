package main

import (
	"cmp"
	"slices"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
	"coordd/server/standalone"
)

// restoredQueuesShown limits the text. The JSON has all.
const restoredQueuesShown = 20

// printRestoredQueues says what will run again.
func printRestoredQueues(cmd *cobra.Command, result *standalone.Restored, paused bool) {
	queues := slices.SortedFunc(slices.Values(result.Queues), func(a, b standalone.RestoredQueue) int {
		return cmp.Or(b.Overdue-a.Overdue, b.Ready+b.InFlight-a.Ready-a.InFlight, cmp.Compare(a.Name, b.Name), a.DB-b.DB)
	})
	if len(queues) > 0 {
		cmd.Println("these jobs and overdue schedules will run, also if the old cluster has run them since the backup:")
	}
	for _, q := range queues[:min(len(queues), restoredQueuesShown)] {
		cmd.Printf("  %s (database %d): ready jobs %d, reserved or delayed jobs %d, overdue schedules %d\n",
			remote.Printable(q.Name), q.DB, q.Ready, q.InFlight, q.Overdue)
	}
	if len(queues) > restoredQueuesShown {
		cmd.Printf("  and those of %d more queues\n", len(queues)-restoredQueuesShown)
	}
	switch {
	case paused:
		cmd.Println("all queues are paused; check each with coordd queue ready, then run coordd queue resume")
	case len(queues) > 0:
		cmd.Println("to check them first, delete the new directory and restore with --pause-queues")
	}
}
