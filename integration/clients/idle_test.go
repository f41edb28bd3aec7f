//go:build linux

package clients

import (
	"path/filepath"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// Each program connects to two nodes, and then waits without a command until its client knows a third.
const (
	idlePython = `
import sys, time, coordd
db = coordd.connect(sys.argv[1])
time.sleep(1)
print("idle", flush=True)
while len(db._background.thread.sender.nodes.known().seeds) < 3:
    time.sleep(0.1)
print("found", flush=True)
time.sleep(600)
`
	idleNode = `
const { setTimeout: sleep } = require("node:timers/promises")
require("../../../client/node/dist").connect(process.argv[1]).then(async (db) => {
  await sleep(1000)
  console.log("idle")
  while (db.transport.nodes.known.length < 3) await sleep(100)
  console.log("found")
})`
)

// A client that did not would be lost once all nodes were replaced.
func TestIdleClientsLearnOfNewNodes(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 2})
	rig.WaitKnown(t, c, 1)
	seed := c.Nodes[0].Addr
	var programs []*cluster.Process
	for _, spec := range []cluster.Spec{
		{Name: "python", Path: requirePython(t), Args: []string{"-c", idlePython, seed}, Dir: pythonPrograms, Env: pythonEnv(t)},
		{Name: "node", Path: requireNodePackage(t), Args: []string{"-e", idleNode, seed}, Dir: nodePrograms},
	} {
		p := cluster.Spawn(t, spec, filepath.Join(t.TempDir(), "output"))
		p.AwaitOutput(t, "idle\n")
		programs = append(programs, p)
	}
	c.Add(t).Start(t)
	for _, p := range programs {
		p.AwaitOutput(t, "found\n")
	}
}
