package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
	"coordd/resp"
)

const locksHelp = `Each holder is a line, up to 16 of one lock. AGE is the time since its grant, and
LEFT the time until it expires unless it is renewed. WAITING counts the waiting
owners, and names the first; --json has the first 16.

The exit status is 0 on success, also for an empty listing, 1 on a failure, and 2
for a usage error.

` + staleListingHelp

const locksExample = `  coordd locks
  coordd locks --match 'report:*' --json
  coordd locks free report 1042`

// shownWaiters is how many of a lock's waiters the table names.
const shownWaiters = 3

func locksCommand() *cobra.Command {
	l := listing{
		use: "locks", short: "List the held locks, with their holders and waiters", long: locksHelp,
		source: cursorCommand("LOCKSCAN", "FULL"), lines: linePerHolder,
		compare: func(a, b remote.Row) int {
			return cmp.Or(cmp.Compare(b.Number("waiting"), a.Number("waiting")), cmp.Compare(a.Text("name"), b.Text("name")))
		},
		columns: []remote.Column{
			column("LOCK", remote.TextCell("name")), column("MODE", modeCell), column("OWNER", remote.TextCell("owner")),
			column("TOKEN", remote.IntCell("token")), column("AGE", remote.DurationCell("age")), column("LEFT", remote.DurationCell("ttl")),
			column("WAITING", waitingCell),
		},
	}
	cmd := l.newCommand()
	cmd.Example = locksExample
	db := newDatabase(cmd)
	l.attach(cmd, db)
	cmd.AddCommand(freeLockCommand(db))
	return cmd
}

// linePerHolder joins the fields of a lock with those of each holder.
func linePerHolder(lock remote.Row) (lines []remote.Row) {
	for _, holder := range lock.List("holders") {
		lines = append(lines, remote.Row{Reply: resp.Map(slices.Concat(lock.Elems, holder.Elems)...)})
	}
	return lines
}

func modeCell(r remote.Row) string {
	if holding := r.Number("holding"); holding > 1 {
		return fmt.Sprintf("%s (%d)", r.Text("mode"), holding)
	}
	return r.Text("mode")
}

func waitingCell(r remote.Row) string {
	waiters := r.List("waiters")
	if len(waiters) == 0 {
		return ""
	}
	var names []string
	for _, waiter := range waiters[:min(len(waiters), shownWaiters)] {
		names = append(names, waiter.Str)
	}
	if len(waiters) > shownWaiters {
		names = append(names, "...")
	}
	return fmt.Sprintf("%d: %s", r.Number("waiting"), strings.Join(names, ", "))
}
