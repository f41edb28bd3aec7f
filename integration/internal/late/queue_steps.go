package late

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"coordd/internal/resputil"
	"coordd/resp"
)

// keptMillis is how long the step "keep" makes a reservation last.
const keptMillis = 600_000

// takeQueueStep is takeJobStep for the steps in which the operator inspects a queue, or acts as another worker.
func (r *run) takeQueueStep(args []string, want string) string {
	switch args[0] {
	case "field":
		return r.poll(want, func() string { return r.field([]string{"QUEUESCAN"}, args[1], args[2]) })
	case "waiters":
		return r.poll(want, func() string { return r.field([]string{"LOCKSCAN"}, args[1], "waiting") })
	case "hurry":
		r.hurry(args[1])
	case "crash":
		return times(args[2], func() string { return r.crash(args[1]) })
	case "tried":
		return times(args[2], func() string { return r.failNext(args[1]) })
	case "delayed-over":
		least, _ := strconv.ParseInt(args[2], 10, 64)
		if next := resputil.Field(r.do("QUEUEINFO", args[1]), "next-ms").Int; next <= least {
			return fmt.Sprint("due in ", next)
		}
	case "keep":
		for _, ticket := range r.tickets(args[1], "reserved") {
			r.do("EXTEND", args[1], ticket, "PX", strconv.Itoa(keptMillis))
		}
	case "renewed":
		return r.poll("", func() string {
			info := r.do("QUEUEINFO", args[1])
			if resputil.Field(info, "reserved").Int == 0 || resputil.Field(info, "next-ms").Int > ttl.Milliseconds() {
				return "not renewed"
			}
			return ""
		})
	case "discard":
		return r.do(append([]string{"QUEUEDISCARD", args[1], "RESERVED"}, r.tickets(args[1], "reserved")...)...).Str
	default:
		return r.holder(strings.Join(args, " "))
	}
	return ""
}

// times repeats a step until it fails.
func times(count string, step func() string) (failure string) {
	for n, _ := strconv.Atoi(count); n > 0 && failure == ""; n-- {
		failure = step()
	}
	return failure
}

// rows returns all rows of a cursor command.
func (r *run) rows(command []string, options ...string) (rows []resp.Reply) {
	for cursor := "0"; ; {
		page := r.do(slices.Concat(command, []string{cursor, "COUNT", "1000"}, options)...)
		if page.IsError() {
			return nil
		}
		rows = append(rows, page.Elems[1].Elems...)
		if cursor = page.Elems[0].Str; cursor == "0" {
			return rows
		}
	}
}

// field returns a number in the row that a listing has for a key.
func (r *run) field(command []string, key, name string) string {
	for _, row := range r.rows(command, "MATCH", key, "FULL") {
		return strconv.FormatInt(resputil.Field(row, name).Int, 10)
	}
	return "not listed"
}

func (r *run) tickets(queue, state string) (tickets []string) {
	for _, row := range r.rows([]string{"RESERVEDSCAN", queue}, "STATE", state) {
		tickets = append(tickets, strconv.FormatInt(resputil.Field(row, "ticket").Int, 10))
	}
	return tickets
}

func (r *run) hurry(queue string) {
	for _, ticket := range r.tickets(queue, "delayed") {
		r.do("QUEUERETRY", queue, "DELAYED", ticket)
	}
}

// crash reserves all items of a queue, and waits until that has expired.
func (r *run) crash(queue string) (failure string) {
	r.hurry(queue)
	if reply := r.do("RESERVE", queue, "gone", "PX", "1", "COUNT", "100", "MAXTRIES", "30", "CRASHES"); len(reply.Elems) == 0 {
		return "nothing was reserved " + reply.Str
	}
	return r.poll("", func() string { return strings.Join(r.tickets(queue, "reserved"), " ") })
}

func (r *run) failNext(queue string) (failure string) {
	reply := r.do("RESERVE", queue, "other", "PX", "600000")
	if len(reply.Elems) == 0 {
		return "nothing was reserved " + reply.Str
	}
	return r.do("NACK", queue, strconv.FormatInt(reply.Elems[0].Int, 10)).Str
}
