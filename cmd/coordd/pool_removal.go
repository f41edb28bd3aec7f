package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
)

const forgetHelp = `It ends the record of the member's failure or expiry, and its drain. The member must
have left the pool. A "coordd register" whose check still fails reports it again.`

const retireHelp = `It deletes the pool's drains and records, so that it is no longer listed and raises
no alert. If the pool still has members, it asks for confirmation and deletes them too.
Stop their registrations first, or they add themselves again.`

func forgetCommand(db *database) *cobra.Command {
	return poolAction(db, "forget POOL MEMBER", "Remove an absent member from the listings", forgetHelp, forgetMember)
}

func forgetMember(send poolSender, args []string) (outcome, error) {
	pool, member := args[0], args[1]
	ttl, err := send("PTTL", pool, member)
	if err != nil {
		return outcome{}, err
	}
	if ttl != int64(absentTTL) {
		return outcome{}, fmt.Errorf("%s is still in %s; stop it first, or take it out of rotation with coordd pool drain",
			remote.Printable(member), remote.Printable(pool))
	}
	var ended []string
	replies := counts{}
	for _, step := range []struct{ command, field, what string }{
		{"POOLFORGET", "forgotten", "its record"}, {"POOLUNDRAIN", "undrained", "its drain"},
	} {
		if replies[step.field], err = send(step.command, pool, member); err != nil {
			return outcome{}, err
		}
		if replies[step.field] != int64(0) {
			ended = append(ended, step.what)
		}
	}
	if len(ended) == 0 {
		return outcome{}, fmt.Errorf("%s is not listed; coordd pool show has the names", memberName(args))
	}
	return outcome{"forgot " + memberName(args) + ": ended " + strings.Join(ended, " and "), replies}, nil
}

func retireCommand(db *database) *cobra.Command {
	const short = "Remove a pool that is no longer used"
	cmd := &cobra.Command{
		Use: "retire POOL", Short: short, Long: short + ".\n\n" + retireHelp, Args: checkOperands, ValidArgsFunction: cobra.NoFileCompletions,
	}
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		done, err := retirePool(cmd, db, args[0], *yes)
		if err != nil {
			return err
		}
		return db.report(cmd, done)
	}
	return cmd
}

// retirePool first sends POOLRETIRE alone, so that nothing is deleted if the cluster or the user lacks it.
func retirePool(cmd *cobra.Command, db *database, pool string, yes bool) (outcome, error) {
	ctx, name := cmd.Context(), remote.Printable(pool)
	session, err := db.openSession(cmd)
	if err != nil {
		return outcome{}, err
	}
	defer session.Close()
	retired, err := session.Do(ctx, "POOLRETIRE", pool).Bool()
	switch err = session.Explain(err); {
	case retired:
		return outcome{"retired " + name, counts{"retired": 1, "deleted": 0}}, nil
	case err == nil:
		return outcome{}, db.noSuch("pool", pool)
	case !stillHasMembers(err):
		return outcome{}, err
	}
	members, err := countPoolMembers(ctx, db, pool)
	if err != nil {
		return outcome{}, err
	}
	cmd.PrintErrf("%s still has members (%d). This deletes them, but a running registration adds its member again.\n", name, members)
	if !yes {
		if err := confirm(cmd, cmd.ErrOrStderr()); err != nil {
			return outcome{}, err
		}
	}
	for _, command := range []string{"DEL", "POOLRETIRE"} {
		if err := session.Do(ctx, command, pool).Err(); err != nil {
			return outcome{}, session.Explain(err)
		}
	}
	return outcome{"retired " + name + ", and deleted its members", counts{"retired": 1, "deleted": members}}, nil
}

func stillHasMembers(err error) bool {
	refusal, ok := errors.AsType[*remote.ReplyError](err)
	return ok && strings.HasPrefix(refusal.Reply, "ERR the pool still has members")
}

// countPoolMembers fails for a set that is not a pool, so that a mistyped name deletes no other data.
func countPoolMembers(ctx context.Context, db *database, pool string) (members int64, err error) {
	conn, err := db.dial(ctx)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	isPool := false
	err = db.scanPools(conn, literalPattern(pool), false, func(row remote.Row) bool {
		isPool, members = true, row.Number("members")
		return false
	})
	if err == nil && !isPool {
		err = db.noSuch("pool", pool)
	}
	return members, err
}
