package memory

import (
	"fmt"
	"math"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// SystemTotal returns the machine's memory in bytes, or 0 if that is unknown.
func SystemTotal() uint64 {
	total, _ := memlimit.FromSystem()
	return total
}

// ContainerWarning returns what to tell the operator of a node whose maxmemory is not set or does not fit its
// ContainerLimit, or "" for other nodes. A process needs 2.5 times maxmemory plus 96 MB.
func ContainerWarning(container, maxMemory int64) string {
	const leastMB = 16
	if container == math.MaxInt64 || maxMemory > 0 && maxMemory <= fittingData(container) {
		return ""
	}
	fault := "is not set"
	if maxMemory > 0 {
		fault = "is too large"
	}
	text := fmt.Sprintf("maxmemory %s, so clients can get the node killed at its container's limit of %d MB; ", fault, container>>20)
	if fits := fittingData(container) >> 20; fits >= leastMB {
		return text + fmt.Sprintf("set maxmemory to %dmb", fits)
	}
	return text + "raise the limit to 256 MB and set maxmemory to 64mb"
}
