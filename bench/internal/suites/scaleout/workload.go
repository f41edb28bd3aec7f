package scaleout

import (
	"fmt"
	"slices"
)

// clientKind is how clients choose their node.
type clientKind string

const (
	clusterClient clientKind = "Cluster"
	plainClient   clientKind = "plain"
	packageClient clientKind = "Go package"
)

func (k clientKind) isPackage() bool { return k == packageClient }

// workload is a row of the table.
type workload struct {
	kind      clientKind
	command   string
	depth     int
	unordered bool // with pipeline-order no
	perNode   bool // the number of clients grows with the nodes
}

// workloads begins with the three that Redis Cluster can serve.
var workloads = []workload{
	{kind: clusterClient, command: "SET", depth: 16},
	{kind: clusterClient, command: "SET", depth: 1},
	{kind: clusterClient, command: "GET", depth: 16},
	{kind: plainClient, command: "SET", depth: 1},
	{kind: plainClient, command: "GET", depth: 1},
	{kind: plainClient, command: "GET", depth: 16},
	{kind: plainClient, command: "SET", depth: 16},
	{kind: plainClient, command: "SET", depth: 16, unordered: true},
}

// packageWorkloads run only with clients for each node.
var packageWorkloads = []workload{
	{kind: packageClient, command: "SET", depth: 1, perNode: true},
	{kind: packageClient, command: "GET", depth: 1, perNode: true},
}

// isAlternativeTo reports whether the same library could do the other's work in this way.
func (w workload) isAlternativeTo(other workload) bool {
	return w.command == other.command && w.depth == other.depth && w.perNode == other.perNode && w.kind.isPackage() == other.kind.isPackage()
}

// withBothLoads returns the workloads, followed by the same with clients for each node.
func withBothLoads(fixed []workload) []workload {
	all := slices.Clone(fixed)
	for _, w := range fixed {
		w.perNode = true
		all = append(all, w)
	}
	return all
}

// cells returns the columns for the load, the clients and the work.
func (w workload) cells() string { return fmt.Sprintf("%s | %s | %s", w.load(), w.kind, w.work()) }

// name is what -run selects by.
func (w workload) name() string { return fmt.Sprintf("%s %s, %s", w.kind, w.work(), w.load()) }

func (w workload) load() string {
	if w.perNode {
		return fmt.Sprint(clients, " for each node")
	}
	return fmt.Sprint(clients, " in all")
}

func (w workload) work() string {
	work := w.command
	if w.depth > 1 {
		work += fmt.Sprint(" -P ", w.depth)
	}
	if w.unordered {
		work += ", `pipeline-order no`"
	} else if w.kind == plainClient && w.depth > 1 {
		work += ", in order"
	}
	return work
}
