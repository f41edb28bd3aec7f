package cluster

import (
	"fmt"
	"net"
	"os/exec"
	"sync"
	"testing"
)

// A child process shares all sockets from fork until exec, including one that probes a port.
func TestFreePortsAreFreeWhileProcessesStart(t *testing.T) {
	var starters sync.WaitGroup
	t.Cleanup(starters.Wait)
	for range 4 {
		starters.Go(func() {
			for t.Context().Err() == nil {
				if err := exec.Command("true").Run(); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for range 10 {
		t.Run("", func(t *testing.T) { // releases its reservations
			for range 50 {
				ln, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", FreePorts(t, 1)))
				if err != nil {
					t.Fatal(err)
				}
				ln.Close()
			}
		})
	}
}
