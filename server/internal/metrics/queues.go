package metrics

import (
	"cmp"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"coordd/commands"
)

const (
	maxNamedQueues = 500 // as the help of metrics-queues says
	maxNameBytes   = 256
)

// QueuesFunc visits the queues that metrics-queues selects, as commands.Engine.Queues does for one group.
type QueuesFunc func(proceed func() bool, visit func(group int, q commands.QueueSummary)) (complete bool)

type namedQueue struct {
	group int
	commands.QueueSummary
}

// namedQueues is the result of one count. If there are too many it has the first by name, so that the series are stable.
type namedQueues struct {
	queues  []namedQueue
	omitted int
}

func countQueues(each QueuesFunc, proceed func() bool) (n namedQueues, complete bool) {
	complete = each(proceed, func(group int, q commands.QueueSummary) {
		if len(q.Name) > maxNameBytes || !utf8.ValidString(q.Name) {
			n.omitted++
			return
		}
		n.add(namedQueue{group, q})
	})
	return n, complete
}

func (n *namedQueues) add(q namedQueue) {
	at, found := slices.BinarySearchFunc(n.queues, q, func(a, b namedQueue) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.DB, b.DB))
	})
	if found { // it has moved during the count
		return
	}
	n.queues = slices.Insert(n.queues, at, q)
	if len(n.queues) > maxNamedQueues {
		n.queues = n.queues[:maxNamedQueues]
		n.omitted++
	}
}

func (n namedQueues) collect(s *Scrape) {
	s.Gauge("named_queues_omitted", "Queues that metrics-queues selects, but that are too many or have unfit names.", float64(n.omitted))
	for _, q := range n.queues {
		labels := append(groupLabel(q.group), "db", strconv.Itoa(q.DB), "queue", q.Name)
		for state, items := range itemsByState(q.Totals) {
			s.Gauge("named_queue_items", "Items in a queue.", float64(items), append(slices.Clip(labels), "state", state)...)
		}
		s.Flag("named_queue_without_workers", "Whether a queue has a backlog and its workers have stopped asking.", q.WithoutWorkers > 0, labels...)
		s.Timestamp("named_queue_last_dead_letter_timestamp_seconds", "When an item was last dead-lettered, or 0.", time.UnixMilli(q.LastDeadLetter), labels...)
		if q.Idle >= 0 {
			s.Gauge("named_queue_idle_seconds", "Time since a worker last asked for an item.", float64(q.Idle)/1000, labels...)
		}
	}
}

func itemsByState(t commands.QueueTotals) map[string]int {
	return map[string]int{"ready": t.Ready, "reserved": t.Reserved, "delayed": t.Delayed, "dead": t.Dead, "scheduled": t.Scheduled}
}
