package pubsub

import (
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/internal/slots"
	"coordd/store"
)

// slotState moves subscriber counts with their channels, so that the first PUBLISH at the
// destination is counted correctly without waiting for any node.
var slotState = core.SlotState{Name: "subscribers", Export: exportCounts, Import: importCounts, Purge: purgeCounts}

// exportFields is the length of an exported record: node, start, topic and count.
const exportFields = 4

func exportCounts(tx *store.Tx, set *slots.Set) (data []string) {
	c := countsOf(tx)
	for _, node := range c.nodes() {
		start := strconv.FormatUint(c.start(node), 10)
		eachCount(c.ofNode(node), func(t Topic, count string) {
			if t.Kind == Pattern || set.Has(tx.SlotOf(t.Text)) {
				data = append(data, node, start, t.String(), strings.Clone(count))
			}
		})
	}
	return data
}

// importCounts takes patterns only for nodes that have not registered here yet, as in a new
// group. Their first registration replaces them.
func importCounts(tx *store.Tx, _ *slots.Set, data []string) {
	c := countsOf(tx)
	isNew := map[string]bool{}
	for ; len(data) >= exportFields; data = data[exportFields:] {
		node := data[0]
		start, err := strconv.ParseUint(data[1], 10, 64)
		t, ok := parseTopic(data[2])
		switch known := c.start(node); {
		case err != nil || !ok || start < known:
			continue
		case start > known:
			c.restart(node, start)
			c.system.Set(importedKey+node, "")
			isNew[node] = true
		}
		if t.Kind != Pattern || isNew[node] {
			c.set(node, t, parseCount(data[3]))
		}
	}
}

func purgeCounts(tx *store.Tx, set *slots.Set, _ uint64) (next uint64) {
	c := countsOf(tx)
	for _, node := range c.nodes() {
		c.remove(node, func(t Topic) bool { return t.Kind != Pattern && set.Has(tx.SlotOf(t.Text)) })
	}
	return 0
}

// dropImportedPatterns removes the patterns that importCounts took for a node.
func (c counts) dropImportedPatterns(node string) {
	if _, imported, _ := c.system.Get(importedKey + node); imported {
		c.system.Delete(importedKey + node)
		c.remove(node, func(t Topic) bool { return t.Kind == Pattern })
	}
}
