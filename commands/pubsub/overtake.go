package pubsub

import (
	"slices"

	"coordd/commands"
	"coordd/ring"
)

// Two groups can apply their parts of two transactions in opposite orders. Each queue then waits
// for a step that is further back in the other, so those steps are handed out early. A step never
// overtakes a message of its own connection, channel or key. That suffices, because transactions
// on the same channel or key are applied in one order everywhere.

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
	waiting := map[string]bool{} // channels and keys
	stays := func(i item) bool {
		name, ok := subject(i)
		return !ok || waiting[name]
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
		case stepEnd, registered, renewal:
		default:
			name, ok := subject(items[0])
			if !ok {
				return // it changes which messages the subscribers may get
			}
			waiting[name] = true
		}
	}
}

// subject returns the channel of a message or the key of an event.
func subject(i item) (name string, ok bool) {
	switch what := i.what.(type) {
	case commands.Message:
		return what.Channel, true
	case commands.Event:
		return what.Key, true
	case commands.SubkeyEvent:
		return what.Key, true
	}
	return "", false
}
