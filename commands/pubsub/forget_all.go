package pubsub

import "coordd/store"

// ForgetAll returns the log commands that drop the subscribers of all nodes.
func ForgetAll(tx *store.Tx) (cmds [][]string) {
	for _, node := range censusOf(tx).nodes() {
		cmds = append(cmds, []string{ForgetName, node, "0"})
	}
	return cmds
}
