package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
)

const pauseHelp = `A paused queue accepts jobs, but gives none to its workers, and raises no alert
for missing workers. Jobs that are running go on.

The queue must be one that "coordd queue list" shows, or have ready jobs.`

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
	return &cobra.Command{
		Use: a.name + " QUEUE", Short: a.short, Long: a.short + ".\n\n" + pauseHelp,
		Args: checkOperands, ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.run(cmd, db, args[0])
		},
	}
}

func (a pauseAction) run(cmd *cobra.Command, db *database, queue string) error {
	if err := requireQueue(cmd.Context(), db, queue); err != nil {
		return err
	}
	session, err := db.openSession(cmd)
	if err != nil {
		return err
	}
	defer session.Close()
	changed, err := session.Do(cmd.Context(), a.send, queue).Bool()
	if err != nil {
		return session.Explain(err)
	}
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

// requireQueue catches a mistyped name, since the server pauses any.
func requireQueue(ctx context.Context, db *database, queue string) error {
	conn, err := db.dial(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	isListed := false
	err = conn.Scan([]string{"QUEUESCAN"}, []string{"MATCH", literalPattern(queue)}, func(remote.Row) bool {
		isListed = true
		return false
	})
	if err != nil || isListed {
		return err
	}
	ready, err := conn.Call("LLEN", queue)
	if err != nil || ready.Int > 0 {
		return err
	}
	return fmt.Errorf("database %d has no queue %s, so nothing was changed; coordd queue list shows the names", db.number, remote.Printable(queue))
}
