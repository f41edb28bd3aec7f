package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
	"coordd/commands"
)

// database is what coordd queue, pool and locks connect to.
type database struct {
	remote.Options
	number int
}

// newDatabase gives a command and its subcommands the flags that choose it.
func newDatabase(cmd *cobra.Command) *database {
	db := new(database)
	db.AddFlags(cmd.PersistentFlags())
	cmd.PersistentFlags().IntVar(&db.number, "db", 0, "use database `N`")
	cmd.PersistentPreRunE = func(sub *cobra.Command, _ []string) error { return checkDatabase(sub, db.number) }
	cmd.Flags().AddFlagSet(cmd.PersistentFlags()) // normalizeFlags must know which take a value
	return db
}

// openSession returns a client that applies each write once, also through a failover. The node logs each.
func (db *database) openSession(cmd *cobra.Command) (*remote.Session, error) {
	return db.OpenSession(cmd.Context(), remote.SessionConfig{DB: db.number, Timeout: db.Timeout, Name: commands.OperatorClientName, Log: stderrLog(cmd)})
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

// outcome is what a change has done. It is printed as its text, or with --json as its counts.
type outcome struct {
	text   string
	counts counts
}

type counts map[string]any

func (db *database) report(cmd *cobra.Command, done outcome) error {
	if db.JSON {
		return remote.WriteJSON(cmd.OutOrStdout(), done.counts)
	}
	_, err := fmt.Fprintln(cmd.OutOrStdout(), done.text)
	return err
}
