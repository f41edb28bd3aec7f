package pubsub

import (
	"slices"

	"coordd/commands/core"
	"coordd/commands/glob"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/ring"
)

// Two groups can apply their parts of two transactions in opposite orders. Each queue then waits
// for a step that is further back in the other, so those steps are handed out early. A step never
// overtakes a message of its own connection, channel or key. That suffices, because transactions
// on the same channel or key are applied in one order everywhere. Nor does it overtake a
// registration of its topic, which has changed whom PUBLISH counts.

// deadlocked reports whether the chain of waits that begins here never ends.
func (s *sequencer) deadlocked() bool {
	for range ring.MaxGroups {
		if s = s.blockedOn.Load(); s == nil {
			return false
		}
	}
	return true
}

// overtake hands out those steps among the waiting items that can go ahead.
func (s *sequencer) overtake(items []item) {
	waiting := map[string]bool{}     // channels and keys
	var passed []item                // the messages and events of those
	var changing []pubsubstate.Topic // by registrations that keep their position
	inOrder := true                  // there are none of those
	stays := func(i item) bool {
		name, ok := subject(i)
		return !ok || waiting[name] || mayReach(i, changing)
	}
	for ; len(items) > 0; items = items[1:] {
		switch what := items[0].what.(type) {
		case *barrier:
			if what.Step == 0 {
				continue
			}
			end := slices.IndexFunc(items, func(i item) bool { return i.what == stepEnd{} })
			if end < 0 {
				return
			}
			if body := items[1:end]; what != s.step && !what.handedOut && !slices.ContainsFunc(body, stays) && s.missing(what) == nil {
				for len(body) > 0 {
					body = body[s.part.handOutMessages(body):]
				}
				what.handedOut = true
				s.record(what)
				s.part.place.progress.Notify()
			}
			if what.handedOut {
				items = items[end:]
			}
		case pubsubstate.Registered:
			topics := s.part.topicsOf(what.Batch)
			if inOrder = inOrder && !what.AskedSlots && !slices.ContainsFunc(passed, func(i item) bool { return mayReach(i, topics) }); inOrder {
				s.part.counted(what.Batch)
			} else {
				changing = append(changing, topics...)
			}
		case stepEnd, renewal:
		default:
			name, ok := subject(items[0])
			if !ok {
				return // it changes which messages the subscribers may get
			}
			waiting[name], passed = true, append(passed, items[0])
		}
	}
}

// topicsOf returns the topics of a registration that has not been handed out.
func (p *part) topicsOf(batch uint64) []pubsubstate.Topic {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sent[batch]
}

// mayReach reports whether a message or event may be for the subscribers of some topics.
func mayReach(i item, topics []pubsubstate.Topic) bool {
	message, isMessage := i.what.(core.Message)
	return slices.ContainsFunc(topics, func(t pubsubstate.Topic) bool {
		switch {
		case !isMessage:
			return t.SpansGroups()
		case t.Kind == pubsubstate.Pattern:
			return glob.Match(t.Text, message.Channel)
		}
		return t.Text == message.Channel
	})
}

// subject returns the channel of a message or the key of an event.
func subject(i item) (name string, ok bool) {
	switch what := i.what.(type) {
	case core.Message:
		return what.Channel, true
	case core.Event:
		return what.Key, true
	case core.SubkeyEvent:
		return what.Key, true
	}
	return "", false
}
