package main

import (
	"slices"
	"testing"
)

func TestLocalClusterPorts(t *testing.T) {
	for groups, want := range map[int]int{1: 0, 2: 3} {
		o := localOptions{nodes: 3, groups: groups, port: 50000} // too high for the preferred ports
		nodes, ports := o.layout(), map[string]bool{}
		if err := o.assignClusterPorts(nodes); err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes {
			args := o.serveArgs(n, nodes)
			if i := slices.Index(args, "--cluster-port"); i >= 0 {
				ports[args[i+1]] = true
			}
		}
		if len(ports) != want {
			t.Errorf("%d groups: cluster ports %v, want %d", groups, ports, want)
		}
	}
}
