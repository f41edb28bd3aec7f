package enginetest

import (
	"syscall"
	"testing"
	"time"
)

// RequireCPUTime fails if f uses more CPU time than allowed. It catches quadratic
// costs regardless of the machine's load.
func RequireCPUTime(t *testing.T, most time.Duration, f func()) {
	t.Helper()
	before := cpuTime(t)
	f()
	if took := cpuTime(t) - before; took > most {
		t.Errorf("used %v of CPU time, want at most %v", took, most)
	}
}

// cpuTime is what this process has used so far.
func cpuTime(t *testing.T) time.Duration {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
