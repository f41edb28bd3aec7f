package system

import (
	"fmt"
	"slices"
	"strings"

	"coordd/bench/internal/runner"
)

// Uhaha builds the key-value example of uhaha, in the module bench/uhaha, and returns three nodes of it.
func Uhaha(b *runner.B) Setup {
	return Setup{Name: "uhaha kvdb, 3 nodes", Kind: KindUhaha, Size: 3, Binary: b.Build("bench/uhaha", "github.com/tidwall/uhaha/examples/kvdb")}
}

// startUhaha waits for each node, since the first bootstraps the cluster and the others join it.
// Without --localtime, uhaha would ask servers on the internet for the time.
func (s *System) startUhaha() {
	for i, n := range s.layOut() {
		args := []string{"-n", n.Name, "-a", n.Addr, "-d", "data", "-l", "warn", "--localtime"}
		if i > 0 {
			args = append(args, "-j", s.Nodes[0].Addr)
		}
		s.spawn(n, s.Binary, args...)
		s.Await()
	}
}

// uhahaReady checks that all nodes have joined, and that the first, which gets the load, still leads.
func (s *System) uhahaReady() error {
	first := s.Nodes[0]
	reply, err := first.Try("CLUSTER", "NODES")
	members := strings.Split(strings.TrimSpace(reply.Str), "\n")
	leads := func(line string) bool { return strings.Contains(line, first.Addr) && strings.Contains(line, "master") }
	if err != nil || len(members) < len(s.Nodes) || !slices.ContainsFunc(members, leads) {
		return fmt.Errorf("CLUSTER NODES: %q, error %v", reply.Str, err)
	}
	return first.succeeds("GET", "settle")
}
