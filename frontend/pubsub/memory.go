package pubsub

import (
	"sync"
	"sync/atomic"

	pubsubstate "coordd/commands/state/pubsub"
)

const (
	// confirmationPrice is the memory of each name while its command runs.
	confirmationPrice = 512
	// exemptPrice is what a connection's subscriptions may always take. maxclients bounds those.
	exemptPrice = 1 << 10
)

// topicPrice is the memory of a topic in one group, however many clients subscribe to it.
func topicPrice(name string) int { return 512 + 2*len(name) }

// subscriptionPrice is the memory that each subscriber of a topic adds.
func subscriptionPrice(name string) int { return 72 + len(name) }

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

// fits reports whether a command with so many names may add so many bytes. Its confirmations count
// apart, so that one command can restore all that a client had before it reconnected.
func (m *subscriptionMemory) fits(names, bytes int) bool {
	return m.limit == nil || max(names*confirmationPrice, int(m.used.Load())+bytes) <= m.limit()
}

// isExempt reports whether a command is small, or has already taken effect through Ahead. A topic
// that is kept in every group is small only as a connection's first.
func (s *subscriber) isExempt(k pubsubstate.Kind, names []string) bool {
	bytes, small := s.bytes, true
	for _, text := range names {
		name := pubsubstate.Topic{Kind: k, Text: text}
		if s.ahead[name] {
			return true
		}
		small = small && (bytes == 0 || !name.SpansGroups())
		bytes += subscriptionPrice(text)
	}
	return small && bytes <= exemptPrice
}

// priceOfJoining returns the memory that a command would add.
func (p *place) priceOfJoining(s *subscriber, k pubsubstate.Kind, names []string) (price int) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	for _, text := range names {
		if _, known := s.topics[k][text]; known {
			continue
		}
		price += subscriptionPrice(text)
		name := pubsubstate.Topic{Kind: k, Text: text}
		for _, part := range p.partsOf(name) {
			part.mu.Lock()
			if part.topics[name] == nil {
				price += topicPrice(text)
			}
			part.mu.Unlock()
		}
	}
	return price
}
