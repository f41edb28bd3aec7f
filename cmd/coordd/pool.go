package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
)

const poolHelp = `Show the pools and why members are out of rotation, and drain members for
maintenance. With --json a listing is an array of the server's replies.

The exit status is 0 on success, also for an empty listing, 1 if there was no drain
to end or no pool to convert or on any other failure, and 2 for a usage error.

` + staleListingHelp

const poolExample = `  coordd pool list
  coordd pool show web
  coordd pool drain web 10.0.0.5:8080 --reason 'kernel upgrade'`

const drainHelp = `The member gets no new requests until "coordd pool undrain", also if it restarts
or registers only later. Its open requests are not affected.`

const convertHelp = `A pool that was created without a weight is a plain set. This makes it a sorted
set in which every weight is 1. Members keep their expiry, leases and marks, and
the client packages and coordd register follow by themselves. Other programs must
change from SADD, SREM and SMEMBERS to ZADD, ZREM and ZRANGE.`

func poolCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "pool", Short: "Inspect pools, and drain their members", Long: poolHelp, Example: poolExample, Args: noSubcommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return usagef(cmd, "expected list, show, drain, undrain or convert")
		},
	}
	db := newDatabase(cmd)
	cmd.AddCommand(poolListCommand(db), memberListing().command(db), drainCommand(db), undrainCommand(db), convertCommand(db))
	return cmd
}

// poolAction returns a subcommand that changes a pool.
func poolAction(db *database, use, short, long string, act func(send poolSender, args []string) (poolResult, error)) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Long: short + ".\n\n" + long, ValidArgsFunction: cobra.NoFileCompletions}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkOperands(cmd, args); err != nil {
			return err
		}
		session, err := db.openSession(cmd)
		if err != nil {
			return err
		}
		defer session.Close()
		result, err := act(func(args ...any) (any, error) {
			reply, err := session.Do(cmd.Context(), args...).Result()
			return reply, explainOldCluster(session.Explain(err), 7)
		}, args)
		switch {
		case err != nil:
			return err
		case db.JSON:
			return remote.WriteJSON(cmd.OutOrStdout(), map[string]any{result.field: result.count})
		}
		_, err = fmt.Fprintln(cmd.OutOrStdout(), result.text)
		return err
	}
	return cmd
}

type poolSender func(args ...any) (reply any, err error)

// poolResult is printed as its text, or as JSON with one field.
type poolResult struct {
	text, field string
	count       any
}

func memberName(args []string) string {
	return remote.Printable(args[1]) + " in " + remote.Printable(args[0])
}

func drainCommand(db *database) *cobra.Command {
	var reason string
	drain := func(send poolSender, args []string) (poolResult, error) {
		command := []any{"POOLDRAIN", args[0], args[1]}
		if reason != "" {
			command = append(command, "REASON", reason)
		}
		n, err := send(command...)
		if err != nil {
			return poolResult{}, err
		}
		text := "drained " + memberName(args)
		if n == int64(0) {
			text = memberName(args) + " was drained already"
		}
		if ttl, _ := send("PTTL", args[0], args[1]); ttl == int64(absentTTL) { // the user may not be allowed to ask
			text += "; it is not in the pool now, so check the names"
		}
		return poolResult{text, "drained", n}, nil
	}
	cmd := poolAction(db, "drain POOL MEMBER", "Take a member out of rotation until its drain is ended", drainHelp, drain)
	cmd.Flags().StringVar(&reason, "reason", "", "a `TEXT` for coordd pool show and the dashboard")
	return cmd
}

func undrainCommand(db *database) *cobra.Command {
	undrain := func(send poolSender, args []string) (poolResult, error) {
		n, err := send("POOLUNDRAIN", args[0], args[1])
		if n == int64(0) {
			err = fmt.Errorf("%s has no drain to end", memberName(args))
		}
		return poolResult{"ended the drain of " + memberName(args), "undrained", n}, err
	}
	return poolAction(db, "undrain POOL MEMBER", "End a member's drain", "It does not change a weight of 0, or a mark of PICKMARK.", undrain)
}

func convertCommand(db *database) *cobra.Command {
	convert := func(send poolSender, args []string) (poolResult, error) {
		pool := remote.Printable(args[0])
		n, err := send("POOLCONVERT", args[0])
		if n == int64(0) {
			var kind any
			if kind, err = send("TYPE", args[0]); kind == "none" {
				err = fmt.Errorf("there is no pool %s", pool)
			}
		}
		return poolResult{pool + " takes weights now", "converted", n}, err
	}
	return poolAction(db, "convert POOL", "Let a live pool take weights", convertHelp, convert)
}
