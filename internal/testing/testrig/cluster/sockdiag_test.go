//go:build linux

package cluster

import (
	"errors"
	"net"
	"os"
	"testing"
)

// Of two connections it is told which one this process holds.
func TestDialler(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	mine, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer mine.Close()
	accepted, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	var all, none, later Sockets
	if pid, err := all.Dialler(accepted, []int{1, os.Getpid()}); err != nil || pid != os.Getpid() {
		t.Errorf("process %d, %v; this one is %d", pid, err, os.Getpid())
	}
	if pid, err := all.Dialler(accepted, nil); err != nil || pid != os.Getpid() {
		t.Errorf("process %d, %v, where it was known before", pid, err)
	}
	if pid, err := none.Dialler(accepted, []int{os.Getppid()}); err == nil {
		t.Errorf("process %d", pid)
	}
	mine.Close()
	if pid, err := later.Dialler(accepted, []int{os.Getpid()}); !errors.Is(err, errHungUp) {
		t.Errorf("process %d, %v; it has hung up", pid, err)
	}
}
