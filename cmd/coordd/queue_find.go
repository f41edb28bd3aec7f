package main

import (
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
)

const findHelp = `Show the state of a job: ready, reserved, delayed or dead.

An ID that the producer has chosen is kept for the time given with it, a day by
default. Until then its job is also shown as finished, or as removed if it was
deleted or popped. Any other job is not found once it has left the queue.`

func findCommand(db *database) *cobra.Command {
	return &cobra.Command{
		Use: "find QUEUE ID", Short: "Show a job by its ID", Long: findHelp,
		Args: checkOperands, ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return findJob(cmd, db, args[0], args[1])
		},
	}
}

func findJob(cmd *cobra.Command, db *database, queue, id string) error {
	conn, err := db.dial(cmd.Context())
	if err != nil {
		return err
	}
	defer conn.Close()
	reply, err := conn.Call("QUEUEFIND", queue, id)
	if err != nil {
		return err
	}
	if len(reply.Elems) == 0 {
		return fmt.Errorf("%s has no job with the ID %s; one that has finished is known only while its chosen ID is kept",
			remote.Printable(queue), remote.Printable(id))
	}
	jobs := []remote.Row{{Reply: reply}}
	if db.JSON {
		return remote.WriteJSON(cmd.OutOrStdout(), remote.Objects(jobs)[0])
	}
	shortenPayloads(jobs, cmd.OutOrStdout())
	return writeJob(cmd.OutOrStdout(), jobs[0])
}

// writeJob prints a line for each field that applies to the job's state.
func writeJob(out io.Writer, job remote.Row) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, field := range []remote.Column{
		column("ID", remote.TextCell("id")), column("state", remote.TextCell("state")),
		column("enqueued", remote.TimeCell("enqueued")), column("finished", remote.TimeCell("finished")),
		column("position", nonzeroCell("position")), column("ticket", nonzeroCell("ticket")),
		column("worker", remote.TextCell("worker")), column("tries", nonzeroCell("tries")),
		column("last error", remote.TextCell("error")), column("item", remote.TextCell("item")),
	} {
		if text := field.Cell(job); text != "" {
			fmt.Fprintf(w, "%s:\t%s\n", field.Title, remote.Printable(text))
		}
	}
	return w.Flush()
}

func nonzeroCell(name string) func(remote.Row) string {
	return func(r remote.Row) string {
		if r.Number(name) == 0 {
			return ""
		}
		return remote.IntCell(name)(r)
	}
}
