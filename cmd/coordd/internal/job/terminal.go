package job

import (
	"os"
	"os/signal"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// terminal lends the controlling terminal to a job. That happens only once the job tries to
// use it, because the rest of a pipeline, such as a pager, loses it in turn.
type terminal struct {
	mu       sync.Mutex // guards the fields below
	tty      *os.File   // nil unless lent
	borrower int        // a process group
}

// lend makes group the terminal's foreground. If this process is in the background, the
// kernel suspends it here until the shell brings it to the foreground.
func (t *terminal) lend(group int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.tty != nil {
		return t.foreground() == group || t.foreground() == syscall.Getpgrp() && setForeground(t.tty, group)
	}
	tty, err := os.Open("/dev/tty")
	if err != nil {
		return false
	}
	if !setForeground(tty, group) {
		tty.Close()
		return false
	}
	signal.Ignore(syscall.SIGTTOU) // lets this process log and reclaim from the background
	t.tty, t.borrower = tty, group
	return true
}

// reclaim takes the terminal back, unless the shell has done so.
func (t *terminal) reclaim() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.tty == nil {
		return
	}
	if t.foreground() == t.borrower {
		setForeground(t.tty, syscall.Getpgrp())
	}
	t.tty.Close()
	t.tty = nil
}

func (t *terminal) foreground() int {
	group, _ := unix.IoctlGetInt(int(t.tty.Fd()), unix.TIOCGPGRP) // 0 after a hangup
	return group
}

func setForeground(tty *os.File, group int) bool {
	return unix.IoctlSetPointerInt(int(tty.Fd()), unix.TIOCSPGRP, group) == nil
}
