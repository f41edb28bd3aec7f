package main

import "github.com/spf13/cobra"

const queueHelp = `Show the queues, who works on them and why jobs have failed, find, retry or
discard jobs, and pause or limit queues.

A table shows the first 80 bytes of a payload, or 4,096 in a pipe, and the places
where it begins to differ from the others. With --json a listing is an array of
the server's replies, and payloads are not shortened.

The exit status is 0 on success, also for an empty listing, 1 if the queue, or the job
to find or change, does not exist or on any other failure, and 2 for a usage error.

` + staleListingHelp

const queueExample = `  coordd queue list
  coordd queue failures mail --match '*ann*'
  coordd queue find orders order-1234
  coordd queue retry mail --dead
  coordd queue pause mail --reason 'provider is down'
  coordd queue limit sms --rate 5`

func queueCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "queue", Short: "Inspect, pause and limit queues, and find, retry or discard jobs", Long: queueHelp, Example: queueExample, Args: noSubcommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return usagef(cmd, "expected list, ready, jobs, failures, dead, schedules, find, retry, discard, pause, resume or limit")
		},
	}
	db := newDatabase(cmd)
	for _, l := range queueListings() {
		l.exists = db.requireQueue
		cmd.AddCommand(l.command(db))
	}
	for _, action := range queueActions() {
		cmd.AddCommand(action.command(db))
	}
	for _, action := range pauseActions() {
		cmd.AddCommand(action.command(db))
	}
	cmd.AddCommand(findCommand(db), limitCommand(db))
	return cmd
}
