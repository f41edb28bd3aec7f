package main

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/cmd/coordd/internal/remote"
	"coordd/resp"
)

const queueListHelp = `OLDEST is how long the oldest ready job has waited, which is not known for jobs
that LPUSH has added. LAST ASKED is the time since a worker asked for a job. A queue
stays listed for a week after its last use, and while it is paused or limited.

FINISHED, FAILED and DEAD-LETTERED are totals for as long as the queue has been
listed; FAILED counts tries.`

const queueFailuresHelp = `Each failed try is a row, also if the job has succeeded since. A queue keeps up to
1,000 for a week, with the first 256 bytes of each payload, or fewer if there is
little memory. All queues of a group also share one bound, which drops the oldest.`

const queueDeadHelp = `The newest 10,000 of a queue have their last errors, or fewer if there is little
memory. All queues of a group also share one bound, which drops the oldest errors.`

func queueListings() []listing {
	return []listing{{
		use: "list", short: "List the queues, the largest backlog first",
		long:   queueListHelp,
		source: cursorCommand("QUEUESCAN", "FULL"),
		compare: func(a, b remote.Row) int {
			return cmp.Or(cmp.Compare(b.Number("ready"), a.Number("ready")), cmp.Compare(a.Text("name"), b.Text("name")))
		},
		columns: []remote.Column{
			column("QUEUE", remote.TextCell("name")), column("READY", remote.IntCell("ready")), column("RESERVED", remote.IntCell("reserved")),
			column("DELAYED", remote.IntCell("delayed")), column("SCHEDULED", remote.IntCell("scheduled")), column("DEAD", remote.IntCell("dead")),
			column("LAST ASKED", remote.DurationCell("idle")), column("PAUSED", pausedCell),
			column("FINISHED", remote.IntCell("finished")), column("FAILED", remote.IntCell("failed")), column("DEAD-LETTERED", remote.IntCell("dead-lettered")),
			column("OLDEST", remote.DurationCell("ready-age")), column("LIMITS", limitsCell), column("PAUSE", pauseCell),
		},
	}, {
		use: "ready QUEUE", short: "List the ready jobs, the next one first",
		long:   "POSITION is 1 for the next job. While workers take jobs, a long listing can miss some.",
		source: readyJobs, hasPayloads: true,
		columns: []remote.Column{column("POSITION", remote.IntCell("position")), column("ITEM", remote.TextCell("item"))},
	}, {
		use: "jobs QUEUE", short: "List the reserved and delayed jobs, with their workers",
		long:   "Reserved jobs come first, the oldest at the top. FOR is the time in that state.\nLEFT is the time until the job returns, unless its reservation is renewed.",
		source: cursorCommand("RESERVEDSCAN", "FULL"), hasPayloads: true,
		compare: func(a, b remote.Row) int {
			return cmp.Or(cmp.Compare(b.Text("state"), a.Text("state")), cmp.Compare(a.Number("ticket"), b.Number("ticket")))
		},
		columns: []remote.Column{
			column("TICKET", remote.IntCell("ticket")), column("STATE", remote.TextCell("state")), column("WORKER", remote.TextCell("worker")),
			column("FOR", remote.DurationCell("age")), column("LEFT", remote.DurationCell("ttl")), column("TRY", remote.IntCell("tries")),
			column("ID", remote.TextCell("id")), column("ITEM", remote.TextCell("item")),
		},
	}, {
		use: "failures QUEUE", short: "List the recent failures, newest first",
		long:   queueFailuresHelp,
		source: cursorCommand("FAILEDSCAN"), hasPayloads: true, columns: failureColumns(),
	}, {
		use: "dead QUEUE", short: "List the dead letters, newest first",
		long:   queueDeadHelp,
		source: cursorCommand("DEADSCAN"), hasPayloads: true, columns: failureColumns(),
	}, {
		use: "schedules QUEUE", short: "List the scheduled jobs, the next one first",
		long:   "SKIPPED counts the runs that SKIPIFPENDING has left out.",
		source: cursorCommand("SCHEDULESCAN", "SORTED", "FULL"), hasPayloads: true,
		columns: []remote.Column{
			column("ID", remote.TextCell("id")), column("REPEATS", repeatsCell), column("DUE", remote.TimeCell("due")),
			column("LAST PUSH", remote.TimeCell("last-push")), column("SKIPPED", remote.IntCell("skipped")), column("ITEM", remote.TextCell("item")),
		},
	}}
}

// readyJobs is the rowSource of a queue's list, from the end at which workers take jobs.
func readyJobs(conn *remote.Conn, operands []string, _ string, visit func(remote.Row) bool) error {
	const pageSize = 100
	for position := int64(0); ; {
		page, err := conn.Call("LRANGE", operands[0], strconv.FormatInt(-position-pageSize, 10), strconv.FormatInt(-position-1, 10))
		if err != nil {
			return err
		}
		for _, item := range slices.Backward(page.Elems) {
			position++
			row := resp.Map(resp.Bulk("position"), resp.Int(position), resp.Bulk("item"), item)
			if !visit(remote.Row{Reply: row}) {
				return nil
			}
		}
		if len(page.Elems) < pageSize {
			return nil
		}
	}
}

func pausedCell(r remote.Row) string {
	if r.Number("paused") == 1 {
		return "yes"
	}
	return "no"
}

func pauseCell(r remote.Row) string {
	var parts []string
	if since := remote.TimeCell("pause-since")(r); since != "" {
		parts = append(parts, "since "+since)
	}
	if until := remote.TimeCell("pause-until")(r); until != "" {
		parts = append(parts, "until "+until)
	}
	if reason := r.Text("pause-reason"); reason != "" {
		parts = append(parts, reason)
	}
	return strings.Join(parts, ", ")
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
		column("TRY", ifRecorded("tries")), column("ID", remote.TextCell("id")), column("ITEM", remote.TextCell("item")),
		column("ERROR", remote.TextCell("error")),
	}
}

func repeatsCell(r remote.Row) string {
	if every := r.Number("every"); every > 0 {
		return "every " + (time.Duration(every) * time.Millisecond).String()
	}
	return strings.TrimSpace(r.Text("cron") + " " + r.Text("tz"))
}
