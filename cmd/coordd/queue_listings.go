package main

import (
	"cmp"
	"strings"
	"time"

	"coordd/cmd/coordd/internal/remote"
)

func queueListings() []listing {
	return []listing{{
		use: "list", short: "List the queues, the largest backlog first",
		long:   "LAST ASKED is the time since a worker asked for a job. A queue stays listed for a\nweek after its last use.",
		source: cursorCommand("QUEUESCAN", "FULL"), matches: "name",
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
		long:   "Reserved jobs come first, the oldest at the top. FOR is the time in that state.\nLEFT is the time until the job returns, unless its reservation is renewed.",
		source: cursorCommand("RESERVEDSCAN", "FULL"), matches: "worker",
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
		long:   "Each failed try is a row, also if the job has succeeded since. A queue keeps up to\n1,000 for a week, with the first 256 bytes of each payload. It keeps fewer if\nthere are many queues or little memory.",
		source: cursorCommand("FAILEDSCAN"), matches: "payload", columns: failureColumns(),
	}, {
		use: "dead QUEUE", short: "List the dead letters, newest first",
		long:   "The newest 10,000 have their last errors, or fewer if there are many queues or\nlittle memory.",
		source: cursorCommand("DEADSCAN"), matches: "payload", columns: failureColumns(),
	}, {
		use: "schedules QUEUE", short: "List the scheduled jobs, the next one first",
		long:   "SKIPPED counts the runs that SKIPIFPENDING has left out.",
		source: cursorCommand("SCHEDULESCAN", "SORTED", "FULL"), matches: "ID",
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
