package guard

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// patience is how long a killed process may take to end.
const patience = 20 * time.Second

// When the process goes, the guard ends what it has left, and nothing else.
func TestGuard(t *testing.T) {
	start := func() (pid int, ended chan error) {
		cmd := exec.Command("sleep", "600")
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		ended = make(chan error, 1)
		go func() { ended <- cmd.Wait() }()
		t.Cleanup(func() { _ = cmd.Process.Kill() })
		return cmd.Process.Pid, ended
	}
	left, leftEnded := start()
	taken, takenEnded := start()
	guard := exec.Command("/bin/sh", "-c", script)
	guard.Stdin = strings.NewReader(fmt.Sprintf("+ group %d\n+ group %d\n+ mount /no/such folder\n- group %d\n- mount /no/such folder\n", left, taken, taken))
	if out, err := guard.CombinedOutput(); err != nil || len(out) > 0 {
		t.Fatalf("the guard ended with %v: %s", err, out)
	}
	select {
	case <-leftEnded:
	case <-time.After(patience):
		t.Error("the process that was left still runs")
	}
	select {
	case <-takenEnded:
		t.Error("the process that was taken out was killed")
	default:
	}
}
