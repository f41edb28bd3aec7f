package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
)

const pauseHelp = `A paused queue accepts jobs, but gives none to its workers, and raises no alert
for missing workers or old jobs. Jobs that are running go on.

The queue must be one that "coordd queue list" shows, or have jobs.`

// pauseAction is coordd queue pause or resume.
type pauseAction struct {
	name, short        string
	send               string // the server's command
	paused             bool   // afterwards
	changed, unchanged string // formats for the queue's name
}

func pauseActions() []pauseAction {
	return []pauseAction{{
		name: "pause", short: "Stop giving a queue's jobs to workers", send: "QUEUEPAUSE", paused: true,
		changed: "paused %s\n", unchanged: "%s was already paused\n",
	}, {
		name: "resume", short: "End the pause of a queue", send: "QUEUERESUME",
		changed: "resumed %s\n", unchanged: "%s was not paused\n",
	}}
}

func (a pauseAction) command(db *database) *cobra.Command {
	cmd := &cobra.Command{
		Use: a.name + " QUEUE", Short: a.short, Long: a.short + ".\n\n" + pauseHelp,
		Args: checkOperands, ValidArgsFunction: cobra.NoFileCompletions,
	}
	var reason string
	var length time.Duration
	if a.paused {
		cmd.Flags().StringVar(&reason, "reason", "", "a `TEXT` for coordd queue list and the dashboard")
		cmd.Flags().DurationVar(&length, "for", 0, "resume by itself after this `TIME`, instead of at coordd queue resume")
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var options []any
		if cmd.Flags().Changed("reason") {
			options = append(options, "REASON", reason)
		}
		if cmd.Flags().Changed("for") {
			if length < time.Millisecond {
				return usagef(cmd, "--for: %v is less than a millisecond", length)
			}
			options = append(options, "PX", length.Milliseconds())
		}
		return a.run(cmd, db, args[0], options)
	}
	return cmd
}

func (a pauseAction) run(cmd *cobra.Command, db *database, queue string, options []any) error {
	reply, err := changeQueue(cmd, db, a.send, queue, options)
	if err != nil {
		return err
	}
	changed := reply == int64(1)
	if db.JSON {
		return remote.WriteJSON(cmd.OutOrStdout(), map[string]bool{"paused": a.paused, "changed": changed})
	}
	format := a.unchanged
	if changed {
		format = a.changed
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), format, remote.Printable(queue))
	return err
}

// changeQueue sends a command for a queue that exists.
func changeQueue(cmd *cobra.Command, db *database, command, queue string, options []any) (reply any, err error) {
	if err := db.check(cmd.Context(), db.requireQueue, queue); err != nil {
		return nil, err
	}
	session, err := db.openSession(cmd)
	if err != nil {
		return nil, err
	}
	defer session.Close()
	reply, err = session.Do(cmd.Context(), append([]any{command, queue}, options...)...).Result()
	return reply, session.Explain(err)
}
