package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
)

const selectionHelp = `Name one job by the TICKET that "coordd queue jobs" or "dead" shows, one dead
letter by --item, or all of a kind by --dead or --delayed.

All means as many as there are at the start. They are taken oldest first, 500 at
a time, so other clients are not held up. Each job is either taken or left where
it was, so after an interruption just run the command again.`

// jobsPerCall keeps each log entry to about a millisecond.
const jobsPerCall = 500

// queueAction is coordd queue retry or discard.
type queueAction struct {
	name, short, long string
	send              string // the server's command
	done              string // the past tense
	confirms          bool
}

func queueActions() []queueAction {
	return []queueAction{{
		name: "retry", short: "Return dead or delayed jobs to their queue now",
		long: "A dead letter goes to the back of the queue and starts again with its first try.\nA delayed job keeps its tries.",
		send: "QUEUERETRY", done: "retried",
	}, {
		name: "discard", short: "Delete dead or delayed jobs",
		long: "It asks for confirmation first. Their failures stay listed.",
		send: "QUEUEDISCARD", done: "discarded", confirms: true,
	}}
}

// jobSelection is the command line of a queueAction.
type jobSelection struct {
	queue, ticket, item string
	dead, delayed, yes  bool
}

func (a queueAction) command(db *database) *cobra.Command {
	var s jobSelection
	cmd := &cobra.Command{
		Use: a.name + " QUEUE [TICKET]", Short: a.short, Long: a.short + ".\n" + a.long + "\n\n" + selectionHelp,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	cmd.Flags().BoolVar(&s.dead, "dead", false, "all dead letters")
	cmd.Flags().BoolVar(&s.delayed, "delayed", false, "all delayed jobs")
	cmd.Flags().StringVar(&s.item, "item", "", "the oldest dead letter with this `PAYLOAD`")
	if a.confirms {
		cmd.Flags().BoolVar(&s.yes, "yes", false, "do not ask for confirmation")
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := s.parse(cmd, args); err != nil {
			return err
		}
		return explainOldCluster(a.run(cmd, db, s))
	}
	return cmd
}

func (s *jobSelection) parse(cmd *cobra.Command, args []string) error {
	selectors := len(args) - 1
	for _, given := range []bool{s.dead, s.delayed, cmd.Flags().Changed("item")} {
		if given {
			selectors++
		}
	}
	if len(args) == 0 || selectors != 1 {
		return usagef(cmd, "%s needs a QUEUE and exactly one of TICKET, --item, --dead and --delayed", cmd.Name())
	}
	s.queue = args[0]
	if len(args) == 2 {
		n, err := strconv.ParseInt(args[1], 10, 64)
		if err != nil || n < 1 {
			return usagef(cmd, "the ticket %q is not a positive integer; --item takes a payload", args[1])
		}
		s.ticket = strconv.FormatInt(n, 10)
	}
	return nil
}

// jobPlan is the work that a jobSelection means.
type jobPlan struct {
	what  string // for messages
	total int64
	// next returns the arguments of the next call after so many jobs were taken, or nil at the end.
	next func(taken int64) []any
}

// callsInTurn returns a jobPlan.next that makes some calls until total jobs are taken.
func callsInTurn(total int64, calls ...[]any) func(int64) []any {
	return func(taken int64) (args []any) {
		if taken < total && len(calls) > 0 {
			args, calls = calls[0], calls[1:]
		}
		return args
	}
}

// plan counts the jobs first, so that those which fail again meanwhile are not taken again.
func (s jobSelection) plan(ctx context.Context, db *database) (jobPlan, error) {
	switch {
	case s.ticket != "":
		return jobPlan{"dead or delayed job with the ticket " + s.ticket, 1, callsInTurn(1, []any{"DELAYED", s.ticket}, []any{"DEAD", "TICKET", s.ticket})}, nil
	case !s.dead && !s.delayed:
		return jobPlan{"dead letter " + strconv.Quote(s.item), 1, callsInTurn(1, []any{"DEAD", "ITEM", s.item})}, nil
	}
	conn, err := db.dial(ctx)
	if err != nil {
		return jobPlan{}, err
	}
	defer conn.Close()
	if s.delayed {
		return planDelayed(conn, s.queue)
	}
	info, err := conn.Call("QUEUEINFO", s.queue)
	total, before := remote.Row{Reply: info}.Number("dead"), int64(-1)
	next := func(taken int64) []any {
		if taken == total || taken == before { // another client may have taken the rest
			return nil
		}
		before = taken
		return []any{"DEAD", "COUNT", min(total-taken, jobsPerCall)}
	}
	return jobPlan{"dead letters", total, next}, err
}

func planDelayed(conn *remote.Conn, queue string) (jobPlan, error) {
	var tickets []int64
	err := conn.Scan([]string{"RESERVEDSCAN", queue}, nil, func(row remote.Row) bool {
		if row.Text("state") == "delayed" {
			tickets = append(tickets, row.Number("ticket"))
		}
		return true
	})
	slices.Sort(tickets)
	tickets = slices.Compact(tickets)
	var calls [][]any
	for batch := range slices.Chunk(tickets, jobsPerCall) {
		args := []any{"DELAYED"}
		for _, ticket := range batch {
			args = append(args, ticket)
		}
		calls = append(calls, args)
	}
	total := int64(len(tickets))
	return jobPlan{"delayed jobs", total, callsInTurn(total, calls...)}, err
}

func (a queueAction) run(cmd *cobra.Command, db *database, s jobSelection) error {
	plan, err := s.plan(cmd.Context(), db)
	if err != nil {
		return err
	}
	queue := remote.Printable(s.queue)
	if a.confirms && !s.yes && plan.total > 0 {
		cmd.PrintErrf("This deletes %d %s of %s.\n", plan.total, plan.what, queue)
		if err := confirm(cmd, cmd.ErrOrStderr()); err != nil {
			return err
		}
	}
	taken, err := a.execute(cmd, db, s.queue, plan)
	switch {
	case err != nil && taken > 0:
		return fmt.Errorf("%s %d of %d %s, then: %w", a.done, taken, plan.total, plan.what, err)
	case err != nil:
		return err
	case taken == 0 && !s.dead && !s.delayed:
		return fmt.Errorf("%s has no %s", queue, plan.what)
	case db.JSON:
		return remote.WriteJSON(cmd.OutOrStdout(), map[string]int64{a.done: taken})
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s %d %s of %s\n", a.done, taken, plan.what, queue)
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
