package pubsub

import (
	"strings"

	"coordd/store"
)

// Kind is the namespace of a Topic.
type Kind byte

// The kinds of topics, and their number.
const (
	Channel Kind = iota
	Pattern
	ShardChannel

	Kinds = len(kindLetters)
)

// kindLetters stand for the kinds in the log and the store.
const kindLetters = "cps"

func (k Kind) letter() string { return kindLetters[k : k+1] }

// The prefixes of the channels of keyspace events.
const (
	KeyspacePrefix = "__keyspace@" // what happened to a key
	KeyeventPrefix = "__keyevent@" // to which keys something happened
	SubkeyPrefix   = "__subkey"    // the four kinds of subkey notifications
)

// Topic is what a client subscribes to.
type Topic struct {
	Kind Kind
	Text string
}

// String returns the stored form: the kind's letter, then the text.
func (t Topic) String() string { return t.Kind.letter() + t.Text }

// parseTopic is the inverse of String.
func parseTopic(stored string) (t Topic, ok bool) {
	if stored == "" {
		return t, false
	}
	k := strings.IndexByte(kindLetters, stored[0])
	return Topic{Kind(k), stored[1:]}, k >= 0
}

// SpansGroups reports whether the topic's messages can come from any group.
func (t Topic) SpansGroups() bool {
	return t.Kind == Pattern || t.Kind == Channel && isEventChannel(t.Text)
}

func isEventChannel(name string) bool {
	return strings.HasPrefix(name, KeyspacePrefix) || strings.HasPrefix(name, KeyeventPrefix) || strings.HasPrefix(name, SubkeyPrefix)
}

// isCountedIn reports whether a group accepts counts for the topic.
func (t Topic) isCountedIn(tx *store.Tx) bool { return t.Kind == Pattern || tx.Slots().Serves(t.Text) }
