package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
)

const freeLockHelp = `Release the hold that has a fencing token, as "coordd locks" shows it.

It shows the holder, and asks for confirmation first. Other holders of a shared lock
or semaphore stay, as does a lease to which the lock is attached. If the lock has
changed hands meanwhile, nothing is freed. If no holder has the token, all are listed.

A holder that is alive keeps working until it notices the loss, so stop it first
unless its writes are fenced.`

func freeLockCommand(db *database) *cobra.Command {
	cmd := &cobra.Command{
		Use: "free LOCK TOKEN", Short: "Free a stuck lock by its token", Long: freeLockHelp,
		Args: checkOperands, ValidArgsFunction: cobra.NoFileCompletions,
	}
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		lock := args[0]
		token, err := strconv.ParseInt(args[1], 10, 64)
		if err != nil || token < 1 {
			return usagef(cmd, "the token %q is not a positive integer; coordd locks shows it", args[1])
		}
		holder, err := findHolder(cmd, db, lock, token)
		if err != nil {
			return err
		}
		if !*yes {
			if err := confirmFree(cmd, lock, holder); err != nil {
				return err
			}
		}
		return freeLock(cmd, db, lock, holder)
	}
	return cmd
}

// findHolder prints all holders if none has the token, since the listing of locks has only some.
func findHolder(cmd *cobra.Command, db *database, lock string, token int64) (remote.Row, error) {
	holders, err := lockHolders(cmd.Context(), db, lock)
	if err != nil {
		return remote.Row{}, err
	}
	if len(holders) == 0 {
		return remote.Row{}, fmt.Errorf("the lock %s is not held in database %d", remote.Printable(lock), db.number)
	}
	if i := slices.IndexFunc(holders, func(h remote.Row) bool { return h.Number("token") == token }); i >= 0 {
		return holders[i], nil
	}
	if err := printHolders(cmd, holders); err != nil {
		return remote.Row{}, err
	}
	return remote.Row{}, fmt.Errorf("no holder of %s has the token %d, so nothing was freed", remote.Printable(lock), token)
}

func lockHolders(ctx context.Context, db *database, lock string) ([]remote.Row, error) {
	conn, err := db.dial(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	info, err := conn.Call("LOCKINFO", lock)
	return linePerHolder(remote.Row{Reply: info}), err
}

func printHolders(cmd *cobra.Command, holders []remote.Row) error {
	return remote.WriteTable(cmd.ErrOrStderr(), []remote.Column{
		column("OWNER", remote.TextCell("owner")), column("MODE", remote.TextCell("mode")), column("TOKEN", remote.IntCell("token")),
		column("LEFT", remote.DurationCell("ttl")), column("WAITING", remote.IntCell("waiting")),
	}, holders)
}

func confirmFree(cmd *cobra.Command, lock string, holder remote.Row) error {
	if err := printHolders(cmd, []remote.Row{holder}); err != nil {
		return err
	}
	cmd.PrintErrf("This takes %s from that holder. If it is alive, it keeps working until it notices.\n", remote.Printable(lock))
	return confirm(cmd, cmd.ErrOrStderr())
}

func freeLock(cmd *cobra.Command, db *database, lock string, holder remote.Row) error {
	session, err := db.openSession(cmd)
	if err != nil {
		return err
	}
	defer session.Close()
	owner, token := holder.Text("owner"), holder.Number("token")
	freed, err := session.Do(cmd.Context(), "UNLOCK", lock, owner, "TOKEN", token).Int64()
	switch {
	case err != nil:
		return session.Explain(err)
	case freed == 0:
		return fmt.Errorf("%s no longer holds %s with the token %d, so nothing was freed", remote.Printable(owner), remote.Printable(lock), token)
	}
	return db.report(cmd, outcome{"freed " + remote.Printable(lock) + " from " + remote.Printable(owner), counts{"freed": freed}})
}
