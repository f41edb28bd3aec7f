package clients

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// Where the programs are that drive clients of other languages. What each
// requires stands in it; docs/start/CLIENTS.md shows parts of them.
const (
	goPrograms     = "go"
	nodePrograms   = "node"
	pythonPrograms = "python"
)

// nodeModules installs what the programs for Node need, once per run of the
// tests, as the lock file says.
var nodeModules = sync.OnceValue(func() string { return rig.InstallNodeModules(nodePrograms) })

// startPackageNodes starts three nodes with three groups for a package's own tests. Those restart no node, and
// make many writes in a row, so the nodes are ephemeral and wait for no disk.
func startPackageNodes(t *testing.T) *cluster.Cluster {
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--groups", "3", "--ephemeral", "yes"}})
	c.WaitUpgraded(t)
	rig.WaitKnown(t, c, 3)
	return c
}

// runSuite runs hundreds of a package's own tests. Each has its own time limit, so that of the program only ends a runner that hangs.
func runSuite(t *testing.T, spec cluster.Spec) {
	t.Helper()
	out, diag, code, err := cluster.Run(spec, "", 15*time.Minute)
	t.Log(out)
	if err != nil || code != 0 {
		t.Errorf("%s %s: exit code %d, %v\n%s", spec.Path, strings.Join(spec.Args, " "), code, err, diag)
	}
}

// runScript has a program drive three nodes. It is given the leader last, and
// may ask for its death; the node is started again when the program has ended.
func runScript(t *testing.T, c *cluster.Cluster, dir string, command ...string) {
	t.Helper()
	leader := c.Leader(t)
	var addrs []string
	for _, n := range append(c.Others(leader), leader) {
		addrs = append(addrs, n.Addr)
	}
	runScriptAt(t, c, leader, addrs, dir, command...)
}

// runScriptAt is runScript with the addresses to give, and the node whose death it may ask for.
func runScriptAt(t *testing.T, c *cluster.Cluster, leader *cluster.Node, addrs []string, dir string, command ...string) {
	t.Helper()
	program := filepath.Base(command[len(command)-1])
	args := slices.Concat(command[1:], []string{rig.MasterName}, addrs)
	killed := false
	out := cluster.Converse(t, cluster.Spec{Name: program, Path: command[0], Args: args, Dir: dir}, rig.ScriptWithin, func(request string) string {
		switch request {
		case "freeze-leader":
			leader.Pause(t)
			return "frozen"
		case "kill-leader":
			killed = true
			leader.Kill(t)
			return "killed"
		}
		return "what?"
	})
	if !strings.HasSuffix(out, "all is well\n") {
		t.Errorf("%s printed\n%s", program, out)
	}
	if killed {
		for _, n := range c.Nodes {
			if !n.Running() {
				n.Start(t)
				n.WaitReady(t)
			}
		}
	}
	c.RequireEqual(t, 1)
}

// The clients for Node that know all three kinds of endpoint.
func TestNodeClients(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	node := cluster.Require(t, "node", "nodejs")
	cluster.Require(t, "npm", "npm")
	if diag := nodeModules(); diag != "" {
		t.Fatal(diag)
	}
	eachGrouping(t, func(t *testing.T, c *cluster.Cluster, groups int) {
		for _, program := range []string{"discovery.mjs", "ioredis.mjs", "noderedis.mjs"} {
			rig.WaitKnown(t, c, groups) // leaders move back after a program has killed one
			t.Run(program, func(t *testing.T) { runScript(t, c, nodePrograms, node, program) })
		}
	})
}

// The libraries on top of them, on six groups.
func TestNodeLibraries(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	node := cluster.Require(t, "node", "nodejs")
	cluster.Require(t, "npm", "npm")
	if diag := nodeModules(); diag != "" {
		t.Fatal(diag)
	}
	c := rig.StartGroups(t, 3, rig.ManyGroups)
	for _, program := range []string{"redlock.mjs", "bullmq.mjs", "socketio.mjs"} {
		t.Run(program, func(t *testing.T) { runScript(t, c, nodePrograms, node, program) })
	}
}

// Debian's redis-py.
func TestRedisPy(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	python := requirePython(t)
	eachGrouping(t, func(t *testing.T, c *cluster.Cluster, groups int) {
		for _, program := range []string{"modes.py", "recipes.py"} {
			rig.WaitKnown(t, c, groups) // leaders move back after a program has killed one
			t.Run(program, func(t *testing.T) { runScript(t, c, pythonPrograms, python, program) })
		}
	})
}

// Code written for one Redis keeps working after a reshard.
func TestRedisPyAfterReshard(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	python, c := requirePython(t), rig.StartGroups(t, 3, 1)
	c.Nodes[0].Admin(t, "reshard", "--groups", fmt.Sprint(rig.ManyGroups), "--yes")
	runScript(t, c, pythonPrograms, python, "unchanged.py")
}

// The libraries for Go that stand on a client of their own choice, built from
// their module. They run on six groups.
func TestGoLibraries(t *testing.T) {
	short.Skip(t)
	dir := buildGoPrograms(t) // takes every core
	t.Parallel()
	c := rig.StartGroups(t, 3, rig.ManyGroups)
	for _, program := range []string{"rueidis", "redsync", "redislock", "asynq"} {
		t.Run(program, func(t *testing.T) { runScript(t, c, goPrograms, filepath.Join(dir, program)) })
	}
}

func buildGoPrograms(t *testing.T) (dir string) {
	dir = t.TempDir()
	build := cluster.Spec{Name: "go build", Path: "go", Args: []string{"build", "-o", dir, "./..."}, Dir: goPrograms}
	out, diag, code, err := cluster.Run(build, "", 5*time.Minute)
	if err != nil || code != 0 {
		t.Fatalf("go build: %v\n%s%s", err, out, diag)
	}
	return dir
}
