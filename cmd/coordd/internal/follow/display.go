package follow

import (
	"slices"
	"sync"
)

// display combines the statuses of all shards and serializes the callbacks of Config.
type display struct {
	onStatus func(Status)
	onNotice func(string)

	mu             sync.Mutex // guards the rest and the callbacks
	shards         []Status
	failedCutOvers int
}

func (d *display) newMonitor() *monitor {
	d.mu.Lock()
	defer d.mu.Unlock()
	i, first := len(d.shards), Status{Phase: Receiving}
	d.shards = append(d.shards, first)
	return &monitor{status: first, onNotice: d.notice, onStatus: func(s Status) { d.update(i, s) }}
}

func (d *display) notice(text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.onNotice(text)
}

func (d *display) cutOverFailed(why string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failedCutOvers++
	d.onNotice(why)
}

func (d *display) update(shard int, s Status) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.shards[shard] = s
	total := Status{Phase: Following, LinkUp: true, FailedCutOvers: d.failedCutOvers}
	for _, s := range d.shards {
		total.add(s)
	}
	d.onStatus(total)
}

// add includes one shard. The import is following only while all shards are.
func (total *Status) add(s Status) {
	precedence := []string{Loading, Receiving, Checking, Draining, Verifying, Following}
	if slices.Index(precedence, s.Phase) < slices.Index(precedence, total.Phase) {
		total.Phase = s.Phase
	}
	total.LinkUp = total.LinkUp && s.LinkUp
	total.LagSeconds = max(total.LagSeconds, s.LagSeconds)
	total.SnapshotBytes += s.SnapshotBytes
	total.SnapshotRead += s.SnapshotRead
	total.Offset += s.Offset
	total.LagBytes += s.LagBytes
	total.Commands += s.Commands
	total.PendingKeys += s.PendingKeys
	total.RecopiedKeys += s.RecopiedKeys
	total.VerifiedKeys += s.VerifiedKeys
	total.FullSyncs += s.FullSyncs
	total.PartialResyncs += s.PartialResyncs
}
