package load

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"coordd/integration/internal/check/changefeed"
	"coordd/resp"
)

const (
	leasedPrefix = "leased:"
	leasedTags   = 4 // the hash tags 0 to 3 fall in different quarters of the slots
)

// An attachment is something that a lease keeps alive.
type attachment struct {
	tag, key, member string
	create           []string // runs under LEASE DO
	probe            []string
	isQueue          bool // the list needs an item first
	acked            bool
}

// newAttachments returns one attachment of each kind, in random order and with random
// hash tags. Sets, sorted sets and hashes are shared with other leases.
func newAttachments(r *rand.Rand, owner string) []*attachment {
	var all []*attachment
	for _, kind := range []string{"key", "set", "zset", "hash", "lock", "queue"} {
		a := &attachment{tag: fmt.Sprint(r.IntN(leasedTags)), member: owner}
		a.key = fmt.Sprintf("%s{%s}:%s", leasedPrefix, a.tag, kind)
		switch kind {
		case "key":
			a.key, a.member = a.key+":"+owner, ""
			a.create, a.probe = []string{"SET", a.key, owner}, []string{"GET", a.key}
		case "set":
			a.create, a.probe = []string{"SADD", a.key, owner}, []string{"SISMEMBER", a.key, owner}
		case "zset":
			a.create, a.probe = []string{"ZADD", a.key, "1", owner}, []string{"ZSCORE", a.key, owner}
		case "hash":
			a.create, a.probe = []string{"HSET", a.key, owner, "1"}, []string{"HGET", a.key, owner}
		case "lock":
			a.key += ":" + owner
			a.create, a.probe = []string{"LOCK", a.key, owner, "0"}, []string{"LOCKINFO", a.key}
		case "queue":
			a.key, a.isQueue = a.key+":"+owner, true
			a.create, a.probe = []string{"RESERVE", a.key, owner, "PX", "0"}, []string{"QUEUEINFO", a.key}
		}
		all = append(all, a)
	}
	r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// exists interprets the reply to the probe. A queue's item must be either ready or reserved.
func (a *attachment) exists(reply resp.Reply) (bool, error) {
	if !a.isQueue {
		return reply.Kind != resp.NullKind && reply.Kind != resp.NullArrayKind && (reply.Kind != resp.IntKind || reply.Int != 0), nil
	}
	counts := map[string]int64{}
	for pair := range slices.Chunk(reply.Elems, 2) {
		counts[pair[0].Str] = pair[len(pair)-1].Int
	}
	if counts["ready"]+counts["reserved"] != 1 {
		return false, fmt.Errorf("%s had one item, and has %d ready and %d reserved", a.key, counts["ready"], counts["reserved"])
	}
	return counts["reserved"] == 1, nil
}

// checkEvents requires the change feed to have reported the start and the end of an
// attachment that is gone, once each.
func (a *attachment) checkEvents(events []changefeed.Event) error {
	var kinds []string
	for _, e := range events {
		if e.Key == a.key && e.Member == a.member {
			kinds = append(kinds, e.Kind)
		}
	}
	if a.acked && !a.isQueue && !slices.Equal(kinds, []string{"set", "expire"}) {
		return fmt.Errorf("CHANGES reported %q for %s %s, want set and expire", kinds, a.key, a.member)
	}
	return nil
}
