package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
)

const retryHelp = `A dead letter goes to the back of the queue and starts again with its first try.
A delayed job keeps its tries. A reserved job is taken from its worker without
using a try; if that worker is alive, the job may run twice.`

const discardHelp = `It asks for confirmation first. Their failures stay listed. The worker of a
reserved job finds it lost at its next renewal.

Name a ready job by --ready and --item, and a schedule by --schedule.`

const selectionHelp = `Name one job by the TICKET that "coordd queue jobs" or "dead" shows, one dead
letter by --item, or all of a kind by --dead or --delayed. Tables shorten long
payloads, so take those from --json.

All means as many as there are at the start. They are taken oldest first, 500 at
a time, so other clients are not held up. Each job is either taken or left where
it was, so after an interruption just run the command again.`

// queueAction is coordd queue retry or discard.
type queueAction struct {
	name, short, long string
	selectors         string // for messages
	send              string // the server's command for delayed and dead jobs
	takeReserved      func(queue, ticket string) []any
	done              string // the past tense
	deletes           bool   // so it asks first, and also takes ready jobs and schedules
}

func queueActions() []queueAction {
	return []queueAction{{
		name: "retry", short: "Return dead, delayed or reserved jobs to their queue now", long: retryHelp,
		selectors: "TICKET, --item, --dead and --delayed", send: "QUEUERETRY", done: "retried",
		takeReserved: func(queue, ticket string) []any { return []any{"NACK", queue, ticket, "UNTRIED"} },
	}, {
		name: "discard", short: "Delete jobs in any state, or a schedule", long: discardHelp,
		selectors: "TICKET, --item, --schedule, --dead and --delayed", send: "QUEUEDISCARD", done: "discarded", deletes: true,
		takeReserved: func(queue, ticket string) []any { return []any{"QUEUEDISCARD", queue, "RESERVED", ticket} },
	}}
}

func (a queueAction) command(db *database) *cobra.Command {
	var s jobSelection
	cmd := &cobra.Command{
		Use: a.name + " QUEUE [TICKET]", Short: a.short, Long: a.short + ".\n\n" + a.long + "\n\n" + selectionHelp,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	s.addFlags(cmd, a)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := s.parse(cmd, args, a); err != nil {
			return err
		}
		if s.isAll() {
			return a.takeAll(cmd, db, s)
		}
		return a.takeOne(cmd, db, s)
	}
	return cmd
}

// scheduleHint ends a message about a TICKET, which may have been meant as the ID of a schedule.
func (a queueAction) scheduleHint() string {
	if !a.deletes {
		return ""
	}
	return "; --schedule takes the ID of a schedule"
}

func (a queueAction) takeOne(cmd *cobra.Command, db *database, s jobSelection) error {
	what, calls := s.lookups(a)
	if err := a.confirm(cmd, s, 1, what); err != nil {
		return err
	}
	session, err := db.openSession(cmd)
	if err != nil {
		return err
	}
	defer session.Close()
	var refusal error // the last; it matters only if no other call finds the job
	for _, call := range calls {
		taken, err := session.Do(cmd.Context(), call...).Int64()
		err = session.Explain(err)
		switch {
		case taken > 0:
			return a.report(cmd, db, s, taken, what)
		case cmd.Context().Err() != nil:
			return errors.New("interrupted")
		case remote.Code(err) != "":
			refusal = err
		case err != nil:
			return err
		}
	}
	return a.explainMiss(s, what, refusal)
}

// explainMiss says why no call has found the selected job.
func (a queueAction) explainMiss(s jobSelection, what string, refusal error) error {
	queue := remote.Printable(s.queue)
	switch {
	case refusal != nil:
		return refusal
	case s.ticket != "":
		return fmt.Errorf("%s has no %s%s", queue, what, a.scheduleHint())
	}
	return fmt.Errorf("%s has no %s", queue, what)
}

func (a queueAction) takeAll(cmd *cobra.Command, db *database, s jobSelection) error {
	plan, err := s.plan(cmd.Context(), db)
	if err != nil {
		return err
	}
	if err := a.confirm(cmd, s, plan.total, plan.what); err != nil {
		return err
	}
	taken, err := a.execute(cmd, db, s.queue, plan)
	switch {
	case err != nil && taken > 0:
		return fmt.Errorf("%s %d of %d %s, then: %w", a.done, taken, plan.total, plan.what, err)
	case err != nil:
		return err
	}
	return a.report(cmd, db, s, taken, plan.what)
}

func (a queueAction) confirm(cmd *cobra.Command, s jobSelection, total int64, what string) error {
	if !a.deletes || s.yes || total == 0 {
		return nil
	}
	cmd.PrintErrf("This deletes %d %s of %s.\n", total, what, remote.Printable(s.queue))
	return confirm(cmd, cmd.ErrOrStderr())
}

func (a queueAction) report(cmd *cobra.Command, db *database, s jobSelection, taken int64, what string) error {
	if db.JSON {
		return remote.WriteJSON(cmd.OutOrStdout(), map[string]int64{a.done: taken})
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s %d %s of %s\n", a.done, taken, what, remote.Printable(s.queue))
	return err
}

// execute makes the calls of a plan. The session applies each once, also through a failover.
func (a queueAction) execute(cmd *cobra.Command, db *database, queue string, plan jobPlan) (taken int64, err error) {
	ctx := cmd.Context()
	session, err := db.openSession(cmd)
	if err != nil {
		return 0, err
	}
	defer session.Close()
	progress := remote.NewProgress(cmd.ErrOrStderr())
	defer progress.Clear()
	for args := plan.next(0); args != nil; args = plan.next(taken) {
		n, err := session.Do(ctx, append([]any{a.send, queue}, args...)...).Int64()
		if ctx.Err() != nil {
			return taken + n, errors.New("interrupted")
		}
		if err != nil {
			return taken, session.Explain(err)
		}
		taken += n
		progress.Update("%s %d of %d %s", a.done, taken, plan.total, plan.what)
	}
	return taken, nil
}
