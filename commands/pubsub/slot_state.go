package pubsub

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/internal/slots"
	"coordd/store"
)

// slotState moves subscriber counts with their channels, so that the first PUBLISH at the
// destination counts right without waiting for any node.
func slotState() commands.SlotState {
	return commands.SlotState{Name: "subscribers", Export: exportCounts, Import: importCounts, Purge: purgeCounts}
}

// countedIn reports whether a group accepts counts for the topic.
func (t topicName) countedIn(tx *store.Tx) bool { return t.kind == patterns || tx.Serves(t.text) }

// exportFields is the length of an exported record: node, start, topic and count.
const exportFields = 4

func exportCounts(tx *store.Tx, set *slots.Set) (data []string) {
	c := censusOf(tx)
	for _, node := range c.nodes() {
		start := strconv.FormatUint(c.start(node), 10)
		c.each(node, func(name topicName, count string) {
			if name.kind == patterns || set.Has(tx.SlotOf(name.text)) {
				data = append(data, node, start, name.String(), strings.Clone(count))
			}
		})
	}
	return data
}

// importCounts takes patterns only of nodes that have not registered here yet, as in a new
// group. Their first registration replaces them.
func importCounts(tx *store.Tx, _ *slots.Set, data []string) {
	c, borrows := censusOf(tx), map[string]bool{}
	for ; len(data) >= exportFields; data = data[exportFields:] {
		node := data[0]
		start, err := strconv.ParseUint(data[1], 10, 64)
		name, ok := parseTopic(data[2])
		switch known := c.start(node); {
		case err != nil || !ok || start < known:
			continue
		case start > known:
			c.forget(node)
			c.setStart(node, start)
			c.system.Set(borrowedKey+node, "")
			borrows[node] = true
		}
		if name.kind != patterns || borrows[node] {
			c.set(node, data[2], number(data[3]))
		}
	}
}

func purgeCounts(tx *store.Tx, set *slots.Set, _ uint64) (next uint64) {
	c := censusOf(tx)
	for _, node := range c.nodes() {
		c.remove(node, func(name topicName) bool { return name.kind != patterns && set.Has(tx.SlotOf(name.text)) })
	}
	return 0
}

// dropBorrowed removes the patterns that importCounts took for a node.
func (c census) dropBorrowed(node string) {
	if _, borrowed, _ := c.system.Get(borrowedKey + node); borrowed {
		c.system.Delete(borrowedKey + node)
		c.remove(node, func(name topicName) bool { return name.kind == patterns })
	}
}

// nodes returns the nodes that have counts, sorted.
func (c census) nodes() (nodes []string) {
	c.system.Each(func(key string, _ store.Type) bool {
		if node, ok := strings.CutPrefix(key, ofKey); ok {
			nodes = append(nodes, strings.Clone(node))
		}
		return true
	})
	slices.Sort(nodes)
	return nodes
}

// each visits a node's counts.
func (c census) each(node string, visit func(name topicName, count string)) {
	must(c.system.Hash(ofKey + node)).Each(func(topic, count string) bool {
		name, _ := parseTopic(topic)
		visit(name, count)
		return true
	})
}

// remove drops a node's counts of the topics that match.
func (c census) remove(node string, match func(topicName) bool) {
	var topics []string
	c.each(node, func(name topicName, _ string) {
		if match(name) {
			topics = append(topics, name.String())
		}
	})
	for _, topic := range topics {
		c.set(node, topic, 0)
	}
}
