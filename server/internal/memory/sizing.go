package memory

import "cmp"

const (
	// baseBytes is what a process needs besides 2.5 times maxmemory.
	baseBytes = 96 << 20
	// leastData keeps the shares usable under a tiny maxmemory. baseBytes covers it.
	leastData = 32 << 20
	// leastBuffer is the size of a full batch of commands.
	leastBuffer = 1 << 20
)

// Sizing divides a node's memory among what coordd keeps for its own purposes. The shares are upper bounds,
// in bytes for each replica. They are huge if the node has no memory limit.
type Sizing struct {
	MaxMemory int64 // 0 if it is not set
	Container int64 // see ContainerLimit
	Data      int64 // the present size of the data
	Replicas  int   // of data groups, on this node
}

// fittingData returns the largest maxmemory for a container.
func fittingData(container int64) int64 { return (container - baseBytes) / 5 * 2 }

func (s Sizing) maxData() int64 { return cmp.Or(s.MaxMemory, fittingData(s.Container)) }

func (s Sizing) perReplica(bytes int64) int64 { return bytes / int64(max(s.Replicas, 1)) }

// share returns a replica's part of a fraction of the data's limit.
func (s Sizing) share(divisor int64) int64 {
	return s.perReplica(max(s.maxData(), leastData) / divisor)
}

// ChangeHistory is the share of the history of CHANGES. It gives way as the data grows, in steps
// because each new value takes a log entry.
func (s Sizing) ChangeHistory() int64 {
	for _, room := range []int64{s.maxData() / 2, s.maxData() / 4} {
		if room <= s.maxData()-s.Data {
			return max(s.perReplica(room), s.share(8))
		}
	}
	return s.share(8)
}

// MessageHistory is the share of the recent messages that other nodes may ask for. Replicas may exceed it
// up to a total.
func (s Sizing) MessageHistory() (share, total int64) {
	return s.share(16), max(s.maxData(), leastData) / 4
}

// MessageQueue is the share of the messages that wait for delivery.
func (s Sizing) MessageQueue() int64 { return max(s.share(4), leastBuffer) }

// RecentEntries is the share of each cache of the last second's log entries.
func (s Sizing) RecentEntries() int64 { return max(s.share(16), leastBuffer) }
