package launch

import (
	"context"
	"errors"
	"net"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

func TestProcessIsStopped(t *testing.T) {
	p, err := Start("sleeper", t.TempDir(), exec.Command("sleep", "60"))
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Ended(); err != nil {
		t.Errorf("ended before it was stopped: %v", err)
	}
	p.Stop()
	if signal := p.Cmd.ProcessState.Sys().(syscall.WaitStatus).Signal(); signal != syscall.SIGTERM {
		t.Errorf("ended by %v, want SIGTERM", signal)
	}
	if p.Ended() == nil {
		t.Error("still running")
	}
	p.Stop() // of one that has ended: nothing happens
}

func TestProcessThatDiesTellsWhy(t *testing.T) {
	p, err := Start("server", t.TempDir(), exec.Command("sh", "-c", "echo the port is taken; exit 3"))
	if err != nil {
		t.Fatal(err)
	}
	err = p.await(t.Context(), func() bool { return false })
	if err == nil || !strings.Contains(err.Error(), "server has ended (exit status 3): the port is taken") {
		t.Errorf("error %v", err)
	}
	if _, err := Start("server", t.TempDir(), exec.Command("no-such-program")); err == nil {
		t.Error("no error for a program that does not exist")
	}
}

func TestAwaitKillsAProcessThatIsNotReady(t *testing.T) {
	p, err := Start("sleeper", t.TempDir(), exec.Command("sleep", "60"))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := p.await(ctx, func() bool { return false }); !errors.Is(err, context.Canceled) || p.Ended() == nil {
		t.Errorf("await returned %v, and Ended %v", err, p.Ended())
	}
}

func TestFreeAddrsDifferAndAreFree(t *testing.T) {
	addrs, err := FreeAddrs(8)
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for _, addr := range addrs {
		ln, err := net.Listen("tcp", addr)
		if err != nil || seen[addr] {
			t.Errorf("%s: taken twice: %v, %v", addr, seen[addr], err)
			continue
		}
		seen[addr] = true
		defer ln.Close()
	}
}
