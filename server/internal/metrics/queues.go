package metrics

import (
	"time"

	"coordd/commands"
)

func collectQueues(s *Scrape, queues selection[commands.QueueSummary]) {
	s.Gauge("named_queues_omitted", "Queues that metrics-queues selects, but that are too many or have unfit names.", float64(queues.omitted))
	for _, n := range queues.named {
		q, labels := n.Summary, n.labels("queue")
		for state, items := range itemsByState(q.Totals) {
			s.Gauge("named_queue_items", "Items in a queue.", float64(items), n.labels("queue", "state", state)...)
		}
		s.Flag("named_queue_without_workers", "Whether a queue has a backlog and its workers have stopped asking.", q.WithoutWorkers > 0, labels...)
		s.Gauge("named_queue_oldest_ready_seconds", "How long the oldest ready item has waited; 0 in a paused queue.", float64(q.ReadyAge)/1000, labels...)
		s.Flag("named_queue_paused", "Whether a queue is paused.", q.Paused, labels...)
		s.Counter("named_queue_finished_total", "Items that have been acknowledged.", q.Finished, labels...)
		s.Counter("named_queue_failed_total", "Tries that have failed.", q.Failed, labels...)
		s.Counter("named_queue_dead_lettered_total", "Items that have been dead-lettered.", q.DeadLettered, labels...)
		s.Timestamp("named_queue_last_dead_letter_timestamp_seconds", "When an item was last dead-lettered, or 0.", time.UnixMilli(q.LastDeadLetter), labels...)
		if q.Idle >= 0 {
			s.Gauge("named_queue_idle_seconds", "Time since a worker last asked for an item.", float64(q.Idle)/1000, labels...)
		}
	}
}

func itemsByState(t commands.QueueTotals) map[string]int {
	return map[string]int{"ready": t.Ready, "reserved": t.Reserved, "delayed": t.Delayed, "dead": t.Dead, "scheduled": t.Scheduled}
}
