package simulation

import (
	"slices"
	"testing"
	"time"

	"coordd/integration/internal/sim"
)

// A node reads only the beginning of a pipeline at first. The rest is in its socket, and needs no network.
func TestPipelineInTheSocketFailsWithItsBeginning(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		const length = 5000
		n := c.Leader(t)
		conn := connect(t, n)
		heal := c.Isolate(sim.MachineOf(n))
		time.Sleep(failoverTime) // until it has stepped down
		conn.send(slices.Repeat([]string{"INCR n"}, length)...)
		time.Sleep(time.Second) // the pipeline arrives
		n.Pause(t)
		time.Sleep(requestTimeout) // the first commands time out during the pause
		heal()
		n.Resume(t)
		conn.receive(slices.Repeat([]string{"-CLUSTERDOWN ..."}, length)...)
	})
}
