package memory

import (
	"fmt"
	"math"
)

// ContainerWarning returns what to tell the operator of a node that has a ContainerLimit but no
// maxmemory, or "" for other nodes. A process needs 2.5 times maxmemory plus 96 MB.
func ContainerWarning(container, maxMemory int64) string {
	const leastMB = 16
	if container == math.MaxInt64 || maxMemory > 0 {
		return ""
	}
	text := fmt.Sprintf("maxmemory is not set, so clients can get the node killed at its container's limit of %d MB; ", container>>20)
	if fits := fittingData(container) >> 20; fits >= leastMB {
		return text + fmt.Sprintf("set maxmemory to %dmb", fits)
	}
	return text + "raise the limit to 256 MB and set maxmemory to 64mb"
}
