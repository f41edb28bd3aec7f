package cluster

import (
	"os"
	"strings"
)

// GapDisconnects counts how often the node has logged that it disconnects subscribers, since
// it first logged a gap in its messages. It may be called at any time.
func (n *Node) GapDisconnects() int {
	log, _ := os.ReadFile(n.logFile()) // there is none before the first start
	return GapDisconnects(string(log))
}

// GapDisconnects is Node.GapDisconnects for the text of a log.
func GapDisconnects(log string) int {
	_, afterGap, _ := strings.Cut(log, "gap in a group's messages")
	return strings.Count(afterGap, "disconnecting subscribers")
}
