package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
)

const queueHelp = `Show the queues, who works on them and why jobs have failed, and retry or discard
failed jobs. With --json a listing is an array of the server's replies, and
payloads are not shortened.

The exit status is 0 on success, also for an empty listing, 1 if the job to retry
or discard was not found or on any other failure, and 2 for a usage error.`

const queueExample = `  coordd queue list
  coordd queue failures mail --match '*ann*'
  coordd queue retry mail --dead`

// database is what the subcommands of coordd queue connect to.
type database struct {
	remote.Options
	number int
}

func queueCommand() *cobra.Command {
	var db database
	cmd := &cobra.Command{
		Use: "queue", Short: "Inspect queues, and retry or discard failed jobs", Long: queueHelp, Example: queueExample, Args: noSubcommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return usagef(cmd, "expected list, jobs, failures, dead, schedules, retry or discard")
		},
	}
	db.AddFlags(cmd.PersistentFlags())
	cmd.PersistentFlags().IntVar(&db.number, "db", 0, "use database `N`")
	cmd.PersistentPreRunE = func(sub *cobra.Command, _ []string) error { return checkDatabase(sub, db.number) }
	cmd.Flags().AddFlagSet(cmd.PersistentFlags()) // normalizeFlags must know which take a value
	for _, l := range queueListings() {
		cmd.AddCommand(l.command(&db))
	}
	for _, action := range queueActions() {
		cmd.AddCommand(action.command(&db))
	}
	return cmd
}

// dial returns a connection that has selected the database.
func (db *database) dial(ctx context.Context) (*remote.Conn, error) {
	conn, err := db.Dial(ctx)
	if err != nil || db.number == 0 {
		return conn, err
	}
	if _, err := conn.Call("SELECT", strconv.Itoa(db.number)); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// explainOldCluster adds the cause to the refusal of a command or option that the cluster does not have yet.
func explainOldCluster(err error) error {
	reply, ok := errors.AsType[*remote.ReplyError](err)
	if ok && (errors.Is(err, remote.ErrUnknownCommand) || strings.HasPrefix(reply.Reply, "ERR syntax error")) {
		return fmt.Errorf("this needs feature version 7, and coordd status shows the cluster's: %w", err)
	}
	return err
}
