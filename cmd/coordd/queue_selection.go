package main

import (
	"context"
	"encoding/base64"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
)

// jobsPerCall keeps each log entry to about a millisecond.
const jobsPerCall = 500

// jobSelection is the command line of a queueAction.
type jobSelection struct {
	queue, ticket, item, itemBase64, schedule string
	dead, delayed, ready, yes                 bool
	bySchedule                                bool
}

func (s *jobSelection) addFlags(cmd *cobra.Command, a queueAction) {
	flags := cmd.Flags()
	flags.BoolVar(&s.dead, "dead", false, "all dead letters")
	flags.BoolVar(&s.delayed, "delayed", false, "all delayed jobs")
	flags.StringVar(&s.item, "item", "", "the oldest dead letter with this `PAYLOAD`")
	flags.StringVar(&s.itemBase64, "item-base64", "", "like --item, for a binary `PAYLOAD` in base64")
	if a.deletes {
		flags.BoolVar(&s.ready, "ready", false, "with --item: the next ready job with that payload instead")
		flags.StringVar(&s.schedule, "schedule", "", "the schedule with this `ID`")
		flags.BoolVar(&s.yes, "yes", false, "do not ask for confirmation")
	}
}

func (s *jobSelection) parse(cmd *cobra.Command, args []string, a queueAction) error {
	flags := cmd.Flags()
	s.bySchedule = flags.Changed("schedule")
	byItem, byBase64 := flags.Changed("item"), flags.Changed("item-base64")
	if s.ready && !byItem && !byBase64 {
		return usagef(cmd, "--ready needs the job's payload in --item")
	}
	selectors := len(args) - 1
	for _, given := range []bool{s.dead, s.delayed, s.bySchedule, byItem, byBase64} {
		if given {
			selectors++
		}
	}
	if len(args) == 0 || selectors != 1 {
		return usagef(cmd, "%s needs a QUEUE and exactly one of %s", a.name, a.selectors)
	}
	s.queue = args[0]
	if byBase64 {
		item, err := base64.StdEncoding.DecodeString(s.itemBase64)
		if err != nil {
			return usagef(cmd, "--item-base64: %v", err)
		}
		s.item = string(item)
	}
	if len(args) == 2 {
		n, err := strconv.ParseInt(args[1], 10, 64)
		if err != nil || n < 1 {
			return usagef(cmd, "the ticket %q is not a positive integer; --item takes a payload%s", args[1], a.scheduleHint())
		}
		s.ticket = strconv.FormatInt(n, 10)
	}
	return nil
}

func (s jobSelection) isAll() bool { return s.dead || s.delayed }

// lookups returns the commands that can take the one selected job, of which at most one finds it.
func (s jobSelection) lookups(a queueAction) (what string, calls [][]any) {
	switch {
	case s.ticket != "":
		// In the order in which a job passes through the states, so that it cannot slip between two calls.
		return "job with the ticket " + s.ticket, [][]any{
			a.takeReserved(s.queue, s.ticket), {a.send, s.queue, "DELAYED", s.ticket}, {a.send, s.queue, "DEAD", "TICKET", s.ticket},
		}
	case s.bySchedule:
		return "schedule " + strconv.Quote(s.schedule), [][]any{{"UNSCHEDULE", s.queue, s.schedule}}
	case s.ready:
		return "ready job " + strconv.Quote(s.item), [][]any{{"LREM", s.queue, -1, s.item}}
	}
	return "dead letter " + strconv.Quote(s.item), [][]any{{a.send, s.queue, "DEAD", "ITEM", s.item}}
}

// jobPlan is the work of taking all jobs of a kind.
type jobPlan struct {
	what  string // for messages
	total int64
	// next returns the arguments of the next call after so many jobs were taken, or nil at the end.
	next func(taken int64) []any
}

// plan counts the jobs first, so that those which fail again meanwhile are not taken again.
func (s jobSelection) plan(ctx context.Context, db *database) (jobPlan, error) {
	conn, err := db.dial(ctx)
	if err != nil {
		return jobPlan{}, err
	}
	defer conn.Close()
	makePlan := planDead
	if s.delayed {
		makePlan = planDelayed
	}
	plan, err := makePlan(conn, s.queue)
	if err == nil && plan.total == 0 {
		err = db.requireQueue(conn, s.queue)
	}
	return plan, err
}

func planDead(conn *remote.Conn, queue string) (jobPlan, error) {
	total, err := countDead(conn, queue)
	before := int64(-1)
	next := func(taken int64) []any {
		if taken == total || taken == before { // another client may have taken the rest
			return nil
		}
		before = taken
		return []any{"DEAD", "COUNT", min(total-taken, jobsPerCall)}
	}
	return jobPlan{"dead letters", total, next}, err
}

func countDead(conn *remote.Conn, queue string) (total int64, err error) {
	info, err := conn.Call("QUEUEINFO", queue)
	if remote.Code(err) != "WRONGTYPE" {
		return remote.Row{Reply: info}.Number("dead"), err
	}
	err = conn.Scan([]string{"DEADSCAN", queue}, nil, func(remote.Row) bool {
		total++
		return true
	})
	return total, err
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
	next := func(int64) []any {
		if len(tickets) == 0 {
			return nil
		}
		batch := tickets[:min(len(tickets), jobsPerCall)]
		tickets = tickets[len(batch):]
		args := []any{"DELAYED"}
		for _, ticket := range batch {
			args = append(args, ticket)
		}
		return args
	}
	return jobPlan{"delayed jobs", int64(len(tickets)), next}, err
}
