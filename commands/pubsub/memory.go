package pubsub

import (
	"slices"
	"sync"
	"sync/atomic"
)

const (
	// confirmationPrice is the memory of each name while its command runs.
	confirmationPrice = 512
	// exemptPrice is what a connection's subscriptions may always take. maxclients bounds those.
	exemptPrice = 1 << 10
)

// topicPrice is the memory of a topic in one part, whoever subscribes to it.
func topicPrice(name string) int { return 512 + 2*len(name) }

// subscriptionPrice is the memory that each subscriber of a topic adds.
func subscriptionPrice(name string) int { return 96 + len(name) }

// subscriptionMemory estimates and limits the memory of a node's subscriptions.
type subscriptionMemory struct {
	limit     func() int // nil: none
	used      atomic.Int64
	admitting sync.Mutex // held from a command's check until used includes it
}

func (m *subscriptionMemory) add(bytes int) { m.used.Add(int64(bytes)) }

// charge is add for what a subscriber frees when it leaves.
func (m *subscriptionMemory) charge(s *subscriber, bytes int) {
	s.bytes += bytes
	m.add(bytes)
}

func (m *subscriptionMemory) fits(bytes int) bool {
	return m.limit == nil || int(m.used.Load())+bytes <= m.limit()
}

// isExempt reports whether a command is small, or has already taken effect through Ahead.
func (s *subscriber) isExempt(k kind, names []string) bool {
	bytes := s.bytes
	for _, name := range names {
		bytes += subscriptionPrice(name)
	}
	return bytes <= exemptPrice || slices.ContainsFunc(names, func(name string) bool { return s.ahead[topicName{k, name}] })
}

// priceOfJoining returns the most memory that a command can need.
func (p *place) priceOfJoining(s *subscriber, k kind, names []string) int {
	price := confirmationPrice * len(names)
	for _, name := range names {
		if _, known := s.topics[k][name]; known {
			continue
		}
		parts := 1
		if (topicName{k, name}).spansGroups() {
			parts += len(p.parts())
		}
		price += subscriptionPrice(name) + parts*topicPrice(name)
	}
	return price
}
