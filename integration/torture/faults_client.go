//go:build linux

package main

// clientFaults injure no node, so no other client may notice them.
var clientFaults = []fault{
	{name: "careless-client", what: "a client pipelines large reads, loads in bulk and runs endless scripts", make: (*run).carelessClient},
}

func (r *run) carelessClient() *injury {
	node := r.free()
	if node < 0 {
		return nil
	}
	steps := 0
	if active, _, err := r.Nodes[node].FeatureVersion(); err == nil && active >= 3 {
		steps = 30_000_000 // a long stall would extend leases, which the checkers report
	}
	return &injury{what: "through " + r.Nodes[node].Name, lasts: r.between(shortest, usual), heal: r.load.Careless(node, steps)}
}
