package pubsub

import (
	"strings"

	"coordd/store"
)

// ForgetAll returns the log commands that drop the subscribers of all nodes.
func ForgetAll(tx *store.Tx) (cmds [][]string) {
	censusOf(tx).system.Each(func(key string, _ store.Type) bool {
		if node, ok := strings.CutPrefix(key, ofKey); ok {
			cmds = append(cmds, []string{ForgetName, node, "0"})
		}
		return true
	})
	return cmds
}
