package core

import (
	"errors"
	"slices"

	"coordd/internal/features"
	"coordd/store"
)

// The channels of Redis 8.8's subkey notifications, each with its letter in
// notify-keyspace-events. They are new in feature version 3.
const (
	SubkeysByKey        EventClass = ModuleEvents << (iota + 1) // S: __subkeyspace@<db>__:<key>
	SubkeysByName                                               // T: __subkeyevent@<db>__:<event>
	SubkeysByItem                                               // I: __subkeyspaceitem@<db>__:<key>\n<subkey>
	SubkeysByNameAndKey                                         // V: __subkeyspaceevent@<db>__:<event>|<key>

	SubkeyChannels = SubkeysByKey | SubkeysByName | SubkeysByItem | SubkeysByNameAndKey
)

// SubkeyEvent is an effect: the hash fields that the Event before it concerns. Its strings may
// alias the log's entry.
type SubkeyEvent struct {
	Name, Key, Author string
	DB                int
	Fields            []string
}

// WantsSubkeys reports whether NotifyFields needs the fields.
func WantsSubkeys(tx *store.Tx) bool {
	return wantsSubkeys(EventClass(tx.Wanted())) && tx.FeatureVersion() >= features.V3
}

func wantsSubkeys(wanted EventClass) bool {
	return wanted&HashEvents != 0 && wanted&SubkeyChannels != 0
}

// NotifyFields is Notify for an event of a hash's fields.
func NotifyFields(tx *store.Tx, name, key string, fields ...string) {
	if Notify(tx, HashEvents, name, key); WantsSubkeys(tx) {
		tx.Emit(SubkeyEvent{Name: name, Key: key, DB: tx.DB(), Fields: slices.Clone(fields)})
	}
}

// EffectName names the effect for nodes without a replica.
func (SubkeyEvent) EffectName() string { return "subkeys" }

// AppendBinary implements encoding.BinaryAppender.
func (e SubkeyEvent) AppendBinary(b []byte) ([]byte, error) {
	return EncodeCommand(b, e.DB, append([]string{e.Name, e.Key, e.Author}, e.Fields...)), nil
}

// DecodeSubkeyEvent is the inverse of SubkeyEvent.AppendBinary.
func DecodeSubkeyEvent(b []byte) (any, error) {
	db, words, err := DecodeCommand(slices.Clone(b))
	if err != nil || len(words) < 3 {
		return nil, errors.New("commands: malformed subkeys effect")
	}
	return SubkeyEvent{Name: words[0], Key: words[1], Author: words[2], DB: db, Fields: words[3:]}, nil
}
