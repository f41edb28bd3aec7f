package pubsub

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/glob"
	"coordd/internal/features"
	"coordd/store"
)

// The keys in store.System:
//
//	subscribers.c, .p, .s        a hash for each Kind: the subscribers of all nodes, by the topic's text
//	subscribers.of.<node>        a hash: the subscribers of that node, by Topic.String
//	subscribers.start.<node>     the start of the node that those belong to
//	subscribers.borrowed.<node>  exists while the node's pattern counts are imported from another group
const (
	totalsKey   = "subscribers."
	nodeKey     = "subscribers.of."
	startKey    = "subscribers.start."
	importedKey = "subscribers.borrowed."
)

// counts gives access to the subscriber counts of a group.
type counts struct{ system *store.Tx }

func countsOf(tx *store.Tx) counts { return counts{tx.On(store.System)} }

// must panics on a key of the wrong type, which cannot occur: only this package writes its keys.
func must[T any](v T, err error) T {
	if err != nil {
		panic("subscribers: a key of store.System is not of its type: " + err.Error())
	}
	return v
}

// parseCount returns 0 for "".
func parseCount(text string) int {
	n, _ := strconv.Atoi(text)
	return n
}

// start returns the start of a node that its counts belong to, or 0.
func (c counts) start(node string) uint64 {
	text, _, err := c.system.Get(startKey + node)
	n, _ := strconv.ParseUint(must(text, err), 10, 64)
	return n
}

// restart drops a node's counts and records its new start.
func (c counts) restart(node string, start uint64) {
	c.forget(node)
	c.system.Set(startKey+node, strconv.FormatUint(start, 10))
}

// get returns a node's count of a topic.
func (c counts) get(node string, t Topic) int {
	count, _ := must(c.system.MakeHash(nodeKey + node)).Get(t.String())
	return parseCount(count)
}

// set replaces a node's count of a topic.
func (c counts) set(node string, t Topic, count int) {
	ofNode := must(c.system.MakeHash(nodeKey + node))
	field := t.String()
	before, _ := ofNode.Get(field)
	if count > 0 {
		ofNode.Put(field, strconv.Itoa(count))
	} else {
		ofNode.Remove(field)
	}
	c.addToTotal(t, count-parseCount(before))
}

func (c counts) addToTotal(t Topic, increment int) {
	totals := must(c.system.MakeHash(totalsKey + t.Kind.letter()))
	before, _ := totals.Get(t.Text)
	if n := parseCount(before) + increment; n > 0 {
		totals.Put(t.Text, strconv.Itoa(n))
	} else {
		totals.Remove(t.Text)
	}
}

// ofNode returns a node's counts, or nil.
func (c counts) ofNode(node string) *store.Hash { return must(c.system.Hash(nodeKey + node)) }

// eachCount visits the result of ofNode.
func eachCount(ofNode *store.Hash, visit func(t Topic, count string)) {
	ofNode.Each(func(field, count string) bool {
		t, _ := parseTopic(field)
		visit(t, count)
		return true
	})
}

// forget drops all counts of a node.
func (c counts) forget(node string) {
	ofNode := c.ofNode(node)
	if ofNode == nil {
		return
	}
	eachCount(ofNode, func(t Topic, count string) { c.addToTotal(t, -parseCount(count)) })
	c.system.Delete(nodeKey + node)
}

// remove drops a node's counts of the topics that match.
func (c counts) remove(node string, match func(Topic) bool) {
	var topics []Topic
	eachCount(c.ofNode(node), func(t Topic, _ string) {
		if match(t) {
			topics = append(topics, Topic{t.Kind, strings.Clone(t.Text)})
		}
	})
	for _, t := range topics {
		c.set(node, t, 0)
	}
}

// nodes returns the nodes that have counts, sorted.
func (c counts) nodes() (nodes []string) {
	c.system.Each(func(key string, _ store.Type) bool {
		if node, ok := strings.CutPrefix(key, nodeKey); ok {
			nodes = append(nodes, strings.Clone(node))
		}
		return true
	})
	slices.Sort(nodes)
	return nodes
}

// Knows reports whether a replica counts any subscribers of a node.
func Knows(group *commands.Engine, node string) (known bool) {
	group.Inspect(0, func(tx *store.Tx) { known = countsOf(tx).ofNode(node) != nil })
	return known
}

// totals returns the counts of a kind over all nodes, or nil.
func (c counts) totals(k Kind) *store.Hash { return must(c.system.Hash(totalsKey + k.letter())) }

// total returns the subscribers of a topic on all nodes.
func (c counts) total(t Topic) int {
	totals := c.totals(t.Kind)
	if totals == nil {
		return 0
	}
	count, _ := totals.Get(t.Text)
	return parseCount(count)
}

// Apply matches a message's channel against all patterns, and each match can take the product of the
// two lengths. These bound the work.
const (
	matchSteps      = 10_000_000 // about 30 ms
	stepsPerPattern = 100        // added for each pattern; enough for ordinary names
)

// visitSteps is the work of looking at one topic.
const visitSteps = 16

// receivers returns how many clients get a message. A client counts once for each matching
// subscription. ok is false if matching takes too long.
func (c counts) receivers(m core.Message) (n int, ok bool) {
	if m.Shard {
		return c.total(Topic{ShardChannel, m.Channel}), true
	}
	n = c.total(Topic{Channel, m.Channel})
	patterns := c.totals(Pattern)
	allowed := matchSteps + stepsPerPattern*patterns.Len()
	left := allowed
	patterns.Each(func(pattern, count string) bool {
		if glob.MatchWithin(pattern, m.Channel, &left) {
			n += parseCount(count)
		}
		return left > 0
	})
	c.charge(allowed-left+visitSteps*patterns.Len(), 0)
	return n, left > 0
}

// charge counts against the running request. The store charges nothing for store.System.
func (c counts) charge(steps, bytes int) {
	if c.system.FeatureVersion() >= features.V5 {
		c.system.Cost().Work += steps
		c.system.Account().Spend(steps)
		c.system.Account().Allocate(bytes)
	}
}

// matching returns the topics of a kind that match a pattern.
func (c counts) matching(k Kind, pattern *glob.Matcher) []string {
	const listedBytes = 128
	var names []string
	c.totals(k).Each(func(name, _ string) bool {
		c.charge(visitSteps, 0)
		if pattern.Fits(name) {
			c.charge(0, listedBytes)
			names = append(names, name)
		}
		return true
	})
	return names
}
