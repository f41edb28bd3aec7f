package main

import "github.com/spf13/cobra"

const queueHelp = `Show the queues, who works on them and why jobs have failed, and retry or discard
failed jobs. With --json a listing is an array of the server's replies, and
payloads are not shortened.

The exit status is 0 on success, also for an empty listing, 1 if the job to retry
or discard was not found or on any other failure, and 2 for a usage error.`

const queueExample = `  coordd queue list
  coordd queue failures mail --match '*ann*'
  coordd queue retry mail --dead`

func queueCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "queue", Short: "Inspect queues, and retry or discard failed jobs", Long: queueHelp, Example: queueExample, Args: noSubcommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return usagef(cmd, "expected list, jobs, failures, dead, schedules, retry or discard")
		},
	}
	db := newDatabase(cmd)
	for _, l := range queueListings() {
		cmd.AddCommand(l.command(db))
	}
	for _, action := range queueActions() {
		cmd.AddCommand(action.command(db))
	}
	return cmd
}
