package load

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/resp"

	"github.com/anishathalye/porcupine"
)

const (
	ticketsInHand = 2 // of one key, for then an owner gives one back first
	ticketsKept   = 6 // of all keys; older ones are of keys that are closed
	queueTries    = 3
	queueWait     = "100" // how long clients wait for an item, ms
)

// A reservation is one item in the reply to RESERVE.
type reservation struct {
	ticket int64
	value  string
	tries  int64
}

// reserveCount is how many items a RESERVE asks for.
func reserveCount(args []string) int {
	if slices.Contains(args, "COUNT") {
		return 2
	}
	return 1
}

// reservations reads the reply to RESERVE; ok is false if it is none.
func reservations(args []string, reply resp.Reply) (taken []reservation, ok bool) {
	if reply.Kind == resp.NullKind {
		return nil, true
	}
	elems := []resp.Reply{reply}
	if reserveCount(args) > 1 {
		elems = reply.Elems
	}
	for _, e := range elems {
		if e.Kind != resp.ArrayKind || len(e.Elems) != 3 {
			return nil, false
		}
		taken = append(taken, reservation{e.Elems[0].Int, e.Elems[1].Str, e.Elems[2].Int})
	}
	return taken, len(taken) > 0 && len(taken) <= reserveCount(args)
}

// queueState is a queue with reservations that only ACK and NACK end. An item is
// written as its value, a slash, and how often it was tried.
type queueState struct {
	ready string // from the left, each item followed by a comma
	out   string // reserved: a comma, the ticket, a slash and the item, each
	dead  string // values from the left, each followed by a comma
	lost  int    // reserved too, under tickets that nobody was told
	max   int64  // the largest ticket surely given so far

	finished int // of the lost items, those of blocking RESERVEs, which no longer use escrow
}

// Queues are lists whose items are reserved for much longer than a run lasts;
// leased queues are where time does.
func Queues() Kind {
	h := newHands()
	k := linearizable("queue", "QUEUEINFO", queueStates{}, stepQueueWithEscrow, func(r *rand.Rand, key, owner, unique string) []string {
		switch n := r.IntN(20); {
		case n < 4:
			return []string{"LPUSH", key, unique}
		case n < 6:
			return []string{"QUEUEINFO", key}
		case n < 7:
			return []string{"RPOP", "{" + key + "}:dead"}
		}
		args := h.next(r, key, owner, "3600000", "")
		if args[0] == "RESERVE" {
			args = append(args, "MAXTRIES", strconv.Itoa(queueTries))
		}
		return args
	})
	k.learn = h.learn
	k.check = func(ops []porcupine.Operation, limit time.Duration) (porcupine.LinearizationInfo, error) {
		return judge(k.model, withEscrow(ops), limit)
	}
	return k
}

func stepQueue(state any, args []string, out outcome) (bool, any) {
	q := state.(queueState)
	switch args[0] {
	case "LPUSH":
		q.ready = args[2] + "/0," + q.ready
		return out.is(resp.Int(int64(strings.Count(q.ready, ",")))), q
	case "RPOP":
		value, rest, some := cutRight(q.dead)
		if !some {
			return out.is(resp.Null), q
		}
		q.dead = rest
		return out.is(resp.Bulk(value)), q
	case "QUEUEINFO":
		return q.counts(out), q
	case "RESERVE":
		return q.reserve(args, out)
	}
	item, rest, good := cutTicket(q.out, args[2])
	if !good {
		return out.is(resp.Int(0)), q
	}
	switch args[0] {
	case "ACK":
		q.out = rest
	case "NACK":
		q.out = rest
		if value, tries := cutItem(item); tries < queueTries {
			q.ready += item + ","
		} else {
			q.dead = value + "," + q.dead
		}
	}
	return out.is(resp.Int(1)), q
}

func (q queueState) reserve(args []string, out outcome) (bool, any) {
	taken, ok := reservations(args, out.reply)
	if !out.unknown && !ok {
		return false, q
	}
	for i := range reserveCount(args) {
		item, rest, some := cutRight(q.ready)
		if !some {
			return out.unknown || len(taken) == i, q
		}
		q.ready = rest
		if out.unknown {
			q.lost++
			q.max++ // whatever the lost ticket was, it was at least this
			continue
		}
		value, tries := cutItem(item)
		if len(taken) <= i || taken[i].ticket <= q.max || taken[i].value != value || taken[i].tries != tries+1 {
			return false, q
		}
		q.max = taken[i].ticket
		q.out += fmt.Sprintf(",%d/%s/%d", taken[i].ticket, value, tries+1)
	}
	return true, q
}

// counts tells whether the outcome of QUEUEINFO may be of this state.
func (q queueState) counts(out outcome) bool {
	want := map[string]int{
		"ready": strings.Count(q.ready, ","), "reserved": strings.Count(q.out, ",") + q.lost,
		"delayed": 0, "dead": strings.Count(q.dead, ","),
	}
	found := 0
	for i := 0; i+1 < len(out.reply.Elems); i += 2 {
		n, counted := want[out.reply.Elems[i].Str]
		if counted && out.reply.Elems[i+1].Int != int64(n) {
			return false
		}
		if counted {
			found++
		}
	}
	return out.unknown || found == len(want)
}

// cutRight takes the last off a list.
func cutRight(list string) (last, rest string, some bool) {
	if list == "" {
		return "", "", false
	}
	trimmed := strings.TrimSuffix(list, ",")
	at := strings.LastIndexByte(trimmed, ',') + 1
	return trimmed[at:], trimmed[:at], true
}

// cutTicket takes the item with a ticket out of those that are reserved.
func cutTicket(out, ticket string) (item, rest string, found bool) {
	before, behind, found := strings.Cut(out, ","+ticket+"/")
	if !found {
		return "", out, false
	}
	item, after, more := strings.Cut(behind, ",")
	if more {
		after = "," + after
	}
	return item, before + after, true
}

func cutItem(item string) (value string, tries int64) {
	value, text, _ := strings.Cut(item, "/")
	tries, _ = strconv.ParseInt(text, 10, 64)
	return value, tries
}
