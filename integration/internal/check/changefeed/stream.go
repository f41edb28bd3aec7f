package changefeed

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
)

// Prefix starts the keys of all streams.
const Prefix = "feed:"

const (
	variableKeys  = 5 // per stream; they appear, disappear and change type
	membersPerKey = 6 // at most, beside the sequence member
	seqMember     = "seq"
	lockTTL       = "36000000" // ms; no lock expires during a run
)

// sequenceTypes are the types, and names, of the keys that hold the transaction number.
var sequenceTypes = []string{"string", "hash", "zset"}

// A Stream is the keys of one writer. It is safe for concurrent use.
type Stream struct {
	Prefix string // of its keys; contains a hash tag

	// The writer stores a transaction's number in Sent before it first sends it, and in
	// Acked once it is known to be applied.
	Sent, Acked atomic.Int64

	seed uint64
}

// NewStreams returns n streams that have no keys yet.
func NewStreams(seed uint64, n int) []*Stream {
	streams := make([]*Stream, n)
	for i := range streams {
		streams[i] = &Stream{Prefix: fmt.Sprintf("%s{%d}:", Prefix, i), seed: seed + uint64(i)}
	}
	return streams
}

// SequenceKeys returns the keys that every transaction changes. The first is a string
// whose value is the transaction's number.
func (s *Stream) SequenceKeys() []string {
	var keys []string
	for _, typ := range sequenceTypes {
		keys = append(keys, s.Prefix+typ)
	}
	return keys
}

// position returns the number of the transaction that st claims to follow.
func (s *Stream) position(st state) int64 {
	for _, key := range s.SequenceKeys() {
		for _, member := range []string{"", seqMember} {
			if n, err := strconv.ParseInt(st[key].members[member], 10, 64); err == nil {
				return n
			}
		}
	}
	return 0
}

// after returns the contents after transaction n.
func (s *Stream) after(n int64) state {
	st := state{}
	if n == 0 {
		return st
	}
	for i, typ := range sequenceTypes {
		v, member := value{typ, map[string]string{}}, ""
		if typ != "string" {
			v.members, member = s.members(i, typ, n), seqMember
		}
		v.members[member] = strconv.FormatInt(n, 10)
		st[s.Prefix+typ] = v
	}
	types := []string{"", "string", "hash", "set", "zset", "lock"}
	for i := len(sequenceTypes); i < len(sequenceTypes)+variableKeys; i++ {
		typ := types[s.draw(i, membersPerKey, n/int64(5*i))%len(types)]
		if members := s.members(i, typ, n); typ != "" && len(members) > 0 {
			st[s.Prefix+strconv.Itoa(i)] = value{typ, members}
		}
	}
	return st
}

// members returns the members of a key after transaction n. Each changes at its own
// pace, some so rarely that a lost event is not soon overwritten.
func (s *Stream) members(key int, typ string, n int64) map[string]string {
	if typ == "string" {
		return map[string]string{"": strconv.Itoa(s.draw(key, 0, n/3))}
	}
	members := map[string]string{}
	for i := range membersPerKey {
		name := "m" + strconv.Itoa(i)
		switch v := s.draw(key, i, n/(3<<i)); {
		case v%2 == 0:
		case typ == "set" || typ == "lock":
			members[name] = ""
		default:
			members[name] = strconv.Itoa(v)
		}
	}
	return members
}

// draw returns a pseudo-random number that depends only on the stream and the arguments.
func (s *Stream) draw(key, member int, epoch int64) int {
	return int(rand.NewPCG(s.seed, uint64(epoch)<<16|uint64(key<<8|member)).Uint64() % 1_000_000)
}

// Commands returns the commands of transaction n, counted from 1.
func (s *Stream) Commands(n int64) [][]string {
	var commands [][]string
	for _, e := range diff(s.after(n-1), s.after(n)) {
		commands = append(commands, command(e))
	}
	return commands
}

// diff returns events that turn one state into another. Members are added before others
// are removed, so that no key is empty in between.
func diff(from, to state) []Event {
	var events []Event
	for _, key := range slices.Sorted(maps.Keys(from)) {
		if from[key].typ != to[key].typ {
			events = append(events, Event{Kind: "del", Key: key})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(to)) {
		v, old := to[key], from[key].members
		if from[key].typ != v.typ {
			old = nil
		}
		for _, member := range slices.Sorted(maps.Keys(v.members)) {
			if was, ok := old[member]; !ok || was != v.members[member] {
				events = append(events, Event{Kind: "set", Key: key, Member: member, Value: v.members[member], Type: v.typ})
			}
		}
		for _, member := range slices.Sorted(maps.Keys(old)) {
			if _, ok := v.members[member]; !ok {
				events = append(events, Event{Kind: "del", Key: key, Member: member, Type: v.typ})
			}
		}
	}
	return events
}

// command returns the command that causes e.
func command(e Event) []string {
	switch {
	case e.Kind == "del" && e.Member == "":
		return []string{"DEL", e.Key}
	case e.Kind == "del":
		remove := map[string]string{"hash": "HDEL", "set": "SREM", "zset": "ZREM", "lock": "UNLOCK"}
		return []string{remove[e.Type], e.Key, e.Member}
	case e.Type == "hash":
		return []string{"HSET", e.Key, e.Member, e.Value}
	case e.Type == "set":
		return []string{"SADD", e.Key, e.Member}
	case e.Type == "zset":
		return []string{"ZADD", e.Key, e.Value, e.Member}
	case e.Type == "lock":
		return []string{"LOCK", e.Key, e.Member, lockTTL, "SHARED"}
	}
	return []string{"SET", e.Key, e.Value}
}
