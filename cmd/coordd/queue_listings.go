package main

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
)

const defaultListingLimit = 100

// listing is a subcommand that prints the rows of a cursor command.
type listing struct {
	use, short, long string // if use has an argument, that is the command's key
	scan             string
	options          []string
	matches          string                    // what --match applies to
	compare          func(a, b remote.Row) int // nil keeps the server's order
	columns          []remote.Column
}

func column(title string, cell func(remote.Row) string) remote.Column {
	return remote.Column{Title: title, Cell: cell}
}

func queueListings() []listing {
	full := []string{"FULL"}
	return []listing{{
		use: "list", short: "List the queues, the largest backlog first",
		long: "LAST ASKED is the time since a worker asked for a job. A queue stays listed for a\nweek after its last use.",
		scan: "QUEUESCAN", options: full, matches: "name",
		compare: func(a, b remote.Row) int {
			return cmp.Or(cmp.Compare(b.Number("ready"), a.Number("ready")), cmp.Compare(a.Text("name"), b.Text("name")))
		},
		columns: []remote.Column{
			column("QUEUE", remote.TextCell("name")), column("READY", remote.IntCell("ready")), column("RESERVED", remote.IntCell("reserved")),
			column("DELAYED", remote.IntCell("delayed")), column("SCHEDULED", remote.IntCell("scheduled")), column("DEAD", remote.IntCell("dead")),
			column("LAST ASKED", remote.DurationCell("idle")),
		},
	}, {
		use: "jobs QUEUE", short: "List the reserved and delayed jobs, with their workers",
		long: "Reserved jobs come first, the oldest at the top. FOR is the time in that state.\nLEFT is the time until the job returns, unless its reservation is renewed.",
		scan: "RESERVEDSCAN", options: full, matches: "worker",
		compare: func(a, b remote.Row) int {
			return cmp.Or(cmp.Compare(b.Text("state"), a.Text("state")), cmp.Compare(a.Number("ticket"), b.Number("ticket")))
		},
		columns: []remote.Column{
			column("TICKET", remote.IntCell("ticket")), column("STATE", remote.TextCell("state")), column("WORKER", remote.TextCell("worker")),
			column("FOR", remote.DurationCell("age")), column("LEFT", remote.DurationCell("ttl")), column("TRY", remote.IntCell("tries")),
			column("ITEM", remote.ShortCell("item")),
		},
	}, {
		use: "failures QUEUE", short: "List the recent failures, newest first",
		long: "Each failed try is a row, also if the job has succeeded since. A queue keeps up to\n1,000 for a week, with the first 256 bytes of each payload. It keeps fewer if\nthere are many queues or little memory.",
		scan: "FAILEDSCAN", matches: "payload", columns: failureColumns(),
	}, {
		use: "dead QUEUE", short: "List the dead letters, newest first",
		long: "The newest 10,000 have their last errors, or fewer if there is little memory.",
		scan: "DEADSCAN", matches: "payload", columns: failureColumns(),
	}, {
		use: "schedules QUEUE", short: "List the scheduled jobs, the next one first",
		long: "SKIPPED counts the runs that SKIPIFPENDING has left out.",
		scan: "SCHEDULESCAN", options: []string{"SORTED", "FULL"}, matches: "ID",
		columns: []remote.Column{
			column("ID", remote.TextCell("id")), column("REPEATS", repeatsCell), column("DUE", remote.TimeCell("due")),
			column("LAST PUSH", remote.TimeCell("last-push")), column("SKIPPED", remote.IntCell("skipped")), column("ITEM", remote.ShortCell("item")),
		},
	}}
}

func failureColumns() []remote.Column {
	ifRecorded := func(name string) func(remote.Row) string {
		return func(r remote.Row) string {
			if r.Number("time") == 0 {
				return ""
			}
			return remote.IntCell(name)(r)
		}
	}
	return []remote.Column{
		column("TICKET", ifRecorded("ticket")), column("TIME", remote.TimeCell("time")), column("WORKER", remote.TextCell("worker")),
		column("TRY", ifRecorded("tries")), column("ITEM", remote.ShortCell("item")), column("ERROR", remote.TextCell("error")),
	}
}

func repeatsCell(r remote.Row) string {
	if every := r.Number("every"); every > 0 {
		return "every " + (time.Duration(every) * time.Millisecond).String()
	}
	return strings.TrimSpace(r.Text("cron") + " " + r.Text("tz"))
}

func (l listing) command(db *database) *cobra.Command {
	cmd := &cobra.Command{Use: l.use, Short: l.short, Long: l.short + ".\n\n" + l.long, ValidArgsFunction: cobra.NoFileCompletions}
	match := cmd.Flags().String("match", "*", "show only the rows whose "+l.matches+" matches a glob `PATTERN`")
	limit := cmd.Flags().Uint("limit", defaultListingLimit, "show at most `N` rows; 0 means all")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		operands := strings.Fields(l.use)[1:]
		if len(args) < len(operands) {
			return usagef(cmd, "%s needs a %s", cmd.Name(), operands[0])
		}
		if err := noArguments(cmd, args[len(operands):]); err != nil {
			return err
		}
		conn, err := db.dial(cmd.Context())
		if err != nil {
			return err
		}
		defer conn.Close()
		rows, more, err := l.fetch(conn, args, *match, *limit)
		if err != nil {
			return explainOldCluster(err)
		}
		if more {
			defer cmd.PrintErrf("There are more than %d rows; --limit 0 shows all.\n", *limit)
		}
		if db.JSON {
			return remote.WriteRows(cmd.OutOrStdout(), rows)
		}
		return remote.WriteTable(cmd.OutOrStdout(), l.columns, rows)
	}
	return cmd
}

// fetch returns the first rows up to a limit, unless that is 0, and whether there are more.
func (l listing) fetch(conn *remote.Conn, args []string, match string, limit uint) (rows []remote.Row, more bool, err error) {
	isOver := func() bool { return limit > 0 && uint(len(rows)) > limit }
	err = conn.Scan(append([]string{l.scan}, args...), append([]string{"MATCH", match}, l.options...), func(row remote.Row) bool {
		rows = append(rows, row)
		return l.compare != nil || !isOver()
	})
	if l.compare != nil {
		slices.SortFunc(rows, l.compare)
		rows = slices.CompactFunc(rows, func(a, b remote.Row) bool { return l.compare(a, b) == 0 }) // a scan may repeat rows
	}
	if isOver() {
		return rows[:limit], true, err
	}
	return rows, false, err
}
