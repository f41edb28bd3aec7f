package job

import (
	"encoding/binary"
	"errors"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// GuardCommand is the subcommand of this program that must call Guard.
const GuardCommand = "job-guard"

// guard is a second process that kills the job if this one is killed or suspended. Its
// standard input carries int64 values: the job's process group, then deadlines on systemClock.
type guard struct {
	cmd   *exec.Cmd
	input io.Writer
}

func startGuard() (*guard, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(program, GuardCommand)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // out of reach of signals to our group
	input, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	return &guard{cmd, input}, cmd.Start()
}

func (g *guard) send(value int64) {
	_ = binary.Write(g.input, binary.BigEndian, value) // fails if the guard has already fired
}

// dismiss ends the guard before it can see the end of its input.
func (g *guard) dismiss() {
	_ = g.cmd.Process.Kill()
	_ = g.cmd.Wait()
}

// Guard is the guard process. It kills the job when input ends or the latest deadline passes.
func Guard(input io.Reader) error {
	var group int64
	if err := binary.Read(input, binary.BigEndian, &group); err != nil || group <= 1 {
		return errors.New(GuardCommand + " is started by coordd lock, register and watch only")
	}
	deadlines := make(chan time.Duration)
	go func() { // ends with input
		defer close(deadlines)
		for deadline := time.Duration(0); binary.Read(input, binary.BigEndian, &deadline) == nil; {
			deadlines <- deadline
		}
	}()
	var expired <-chan time.Time
	for {
		select {
		case deadline, ok := <-deadlines:
			if ok {
				expired = time.After(deadline - systemClock())
				continue
			}
		case <-expired:
		}
		signalGroups(liveGroups([]int{int(group)}), syscall.SIGKILL)
		return nil
	}
}

// systemClock reads a monotonic clock that all processes share.
func systemClock() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) // cannot fail for this clock
	return time.Duration(now.Nano())
}
