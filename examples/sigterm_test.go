package examples

import (
	"errors"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"coordd/internal/testing/testrig/cluster"
)

// The registration and the election that the guides show end at once on SIGTERM, and leave no record.
func testSIGTERM(t *testing.T, bin, addr string) {
	for name, inspect := range map[string][]string{
		"discovery": {"PICKINFO", "example:web", "FULL"},
		"election":  {"LOCKINFO", "example:{election}"},
	} {
		t.Run(name, func(t *testing.T) {
			isListed := func() bool {
				reply, err := cluster.Do(addr, inspect...)
				if err != nil || reply.IsError() {
					t.Fatalf("%s: %s, %v", inspect, reply.Str, err)
				}
				return len(reply.Elems) > 0
			}
			cmd := exec.CommandContext(t.Context(), filepath.Join(bin, name), "-as", "first", addr)
			cmd.Stderr = t.Output()
			if _, err := cmd.StdinPipe(); err != nil { // a candidate ends with its input
				t.Fatal(err)
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			cluster.Poll(t, exampleWithin, "it to be listed", func() error {
				if !isListed() {
					return errors.New("it is not")
				}
				return nil
			})
			if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil || isListed() {
				t.Errorf("after SIGTERM: %v; listed: %v", err, isListed())
			}
		})
	}
}
