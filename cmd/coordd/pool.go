package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
)

const poolHelp = `Show the pools and why members are out of rotation, drain members for
maintenance, and remove members and pools that are gone for good. With --json a
listing is an array of the server's replies.

The exit status is 0 on success, also for an empty listing, 1 if the pool, member or
drain was not found or on any other failure, and 2 for a usage error.

` + staleListingHelp

const poolExample = `  coordd pool list
  coordd pool show svc:web
  coordd pool drain svc:web 10.0.0.5:8080 --reason 'kernel upgrade'`

const drainHelp = `The member gets no new requests until "coordd pool undrain", also if it restarts
or registers only later. Its open requests are not affected. The pool must exist.`

const convertHelp = `A pool that was created without a weight is a plain set. This makes it a sorted
set in which every weight is 1. Members keep their expiry, leases and marks, and
the client packages and coordd register follow by themselves. Other programs must
change from SADD, SREM and SMEMBERS to ZADD, ZREM and ZRANGE.`

func poolCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "pool", Short: "Inspect pools, and drain their members", Long: poolHelp, Example: poolExample, Args: noSubcommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return usagef(cmd, "expected list, show, drain, undrain, convert, forget or retire")
		},
	}
	db := newDatabase(cmd)
	cmd.AddCommand(poolListCommand(db), memberListing(db).command(db), drainCommand(db), undrainCommand(db), convertCommand(db))
	cmd.AddCommand(forgetCommand(db), retireCommand(db))
	return cmd
}

// poolAction returns a subcommand that changes a pool.
func poolAction(db *database, use, short, long string, act func(send poolSender, args []string) (outcome, error)) *cobra.Command {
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
			return reply, session.Explain(err)
		}, args)
		if err != nil {
			return err
		}
		return db.report(cmd, result)
	}
	return cmd
}

type poolSender func(args ...any) (reply any, err error)

func memberName(args []string) string {
	return remote.Printable(args[1]) + " in " + remote.Printable(args[0])
}

func drainCommand(db *database) *cobra.Command {
	var reason string
	drain := func(send poolSender, args []string) (outcome, error) {
		command := []any{"POOLDRAIN", args[0], args[1]}
		if reason != "" {
			command = append(command, "REASON", reason)
		}
		n, err := send(command...)
		if err != nil {
			return outcome{}, err
		}
		text := "drained " + memberName(args)
		if n == int64(0) {
			text = memberName(args) + " was drained already"
		}
		if ttl, _ := send("PTTL", args[0], args[1]); ttl == int64(absentTTL) { // the user may not be allowed to ask
			text += "; it is not in the pool now, so check the names"
		}
		return outcome{text, counts{"drained": n}}, nil
	}
	cmd := poolAction(db, "drain POOL MEMBER", "Take a member out of rotation until its drain is ended", drainHelp, drain)
	cmd.Args = checkOperands
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error { return db.check(cmd.Context(), db.requirePool, args[0]) }
	cmd.Flags().StringVar(&reason, "reason", "", "a `TEXT` for coordd pool show and the dashboard")
	return cmd
}

func undrainCommand(db *database) *cobra.Command {
	undrain := func(send poolSender, args []string) (outcome, error) {
		n, err := send("POOLUNDRAIN", args[0], args[1])
		if n == int64(0) {
			err = fmt.Errorf("%s has no drain to end", memberName(args))
		}
		return outcome{"ended the drain of " + memberName(args), counts{"undrained": n}}, err
	}
	return poolAction(db, "undrain POOL MEMBER", "End a member's drain", "It does not change a weight of 0, or a mark of PICKMARK.", undrain)
}

func convertCommand(db *database) *cobra.Command {
	convert := func(send poolSender, args []string) (outcome, error) {
		pool := remote.Printable(args[0])
		n, err := send("POOLCONVERT", args[0])
		if n == int64(0) {
			var kind any
			if kind, err = send("TYPE", args[0]); kind == "none" {
				err = db.noSuch("pool", args[0])
			}
		}
		return outcome{pool + " takes weights now", counts{"converted": n}}, err
	}
	return poolAction(db, "convert POOL", "Let a live pool take weights", convertHelp, convert)
}
