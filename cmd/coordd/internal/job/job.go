// Package job runs a command and its children as a unit that can be stopped, and that does
// not outlive this process.
package job

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"time"
)

// Exit statuses as shells report them.
const (
	statusCannotRun = 126
	statusNotFound  = 127
	statusSignal    = 128 // plus the signal's number
)

const (
	stopPoll = 20 * time.Millisecond
	// killWait bounds the wait after SIGKILL, which cannot end another user's process or one
	// in uninterruptible sleep.
	killWait = 5 * time.Second
)

// StartError means that the command could not be started.
type StartError struct{ error }

// Status returns the exit status that a shell would report.
func (e StartError) Status() int {
	if errors.Is(e.error, exec.ErrNotFound) || errors.Is(e.error, fs.ErrNotExist) {
		return statusNotFound
	}
	return statusCannotRun
}

// NotStarted reports whether a shell's exit status means that it could not start a command.
func NotStarted(status int) bool { return status == statusCannotRun || status == statusNotFound }

// Find returns a StartError if program is missing or not executable.
func Find(program string) error {
	if _, err := exec.LookPath(program); err != nil {
		return StartError{err}
	}
	return nil
}

// SignalStatus is the exit status of a process that sig ended.
func SignalStatus(sig os.Signal) int { return statusSignal + int(sig.(syscall.Signal)) }

// Signals catches the signals that are meant for the command, for the rest of the process's
// life. Those that the caller ignores, as nohup does, stay ignored.
func Signals() <-chan os.Signal {
	caught := []os.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH}
	signals := make(chan os.Signal, len(caught))
	for _, sig := range caught {
		if !signal.Ignored(sig) {
			signal.Notify(signals, sig)
		}
	}
	return signals
}

// Terminates reports whether one of Signals asks a process to end, in the absence of a
// command that could give it another meaning.
func Terminates(sig os.Signal) bool {
	return sig != syscall.SIGUSR1 && sig != syscall.SIGUSR2 && sig != syscall.SIGWINCH
}

// Job is a command in a process group of its own. Its methods belong to one goroutine, which
// must finally call Stop.
type Job struct {
	pid    int
	guard  *guard
	exited chan struct{}
	status int            // set before exited is closed
	signal syscall.Signal // likewise; 0 unless one has ended the command

	terminal terminal
}

// discarded receives the signals that Start catches, however many jobs there are. Nothing reads it.
var discarded = make(chan os.Signal, 1)

// Start runs argv with this process's output streams and environment, plus env.
func Start(argv, env []string, stdin *os.File) (*Job, error) {
	g, err := startGuard()
	if err != nil {
		return nil, fmt.Errorf("starting the guard process: %w", err)
	}
	// Neither Ctrl-Z nor a closed standard error may keep this process from supervising.
	// Unlike ignoring them, catching them does not affect the command.
	signal.Notify(discarded, syscall.SIGTSTP, syscall.SIGPIPE)

	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), env...)
	cmd.SysProcAttr = Attributes()
	j := &Job{guard: g, exited: make(chan struct{})}
	started := make(chan error)
	go func() { // ends with the command
		runtime.LockOSThread() // the parent-death signal is tied to the thread
		defer runtime.UnlockOSThread()
		if err := cmd.Start(); err != nil {
			started <- err
			return
		}
		defer cmd.Process.Release()
		j.pid = cmd.Process.Pid
		g.send(int64(j.pid))
		started <- nil
		j.status = j.wait()
		close(j.exited)
	}()
	if err := <-started; err != nil {
		g.dismiss()
		return nil, StartError{err}
	}
	return j, nil
}

// wait returns the command's exit status. Unlike exec.Cmd.Wait, it sees the command stop.
func (j *Job) wait() int {
	for {
		var status syscall.WaitStatus
		_, err := syscall.Wait4(j.pid, &status, syscall.WUNTRACED, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil:
			return statusCannotRun
		case status.Exited():
			return status.ExitStatus()
		case status.Signaled():
			j.signal = status.Signal()
			return SignalStatus(j.signal)
		case status.StopSignal() == syscall.SIGTSTP:
			_ = syscall.Kill(-j.pid, syscall.SIGCONT)
		case status.StopSignal() == syscall.SIGTTIN, status.StopSignal() == syscall.SIGTTOU:
			if j.terminal.lend(j.pid) {
				_ = syscall.Kill(-j.pid, syscall.SIGCONT)
			}
		}
	}
}

// Exited is closed when the command itself has ended. Its children may remain.
func (j *Job) Exited() <-chan struct{} { return j.exited }

// Status is the command's exit status. It is valid once Exited is closed.
func (j *Job) Status() int { return j.status }

// Ending says how the command has ended, as in "exited with status 3". It is valid once Exited is closed.
func (j *Job) Ending() string {
	if j.signal != 0 {
		return fmt.Sprintf("was ended by signal %d (%v)", int(j.signal), j.signal)
	}
	return fmt.Sprintf("exited with status %d", j.status)
}

// Forward passes on a signal. Those that a terminal sends go to the whole process group.
func (j *Job) Forward(sig os.Signal) {
	target := j.pid
	if sig == syscall.SIGINT || sig == syscall.SIGQUIT || sig == syscall.SIGWINCH {
		target = -j.pid
	}
	_ = syscall.Kill(target, sig.(syscall.Signal)) // fails if the command has just ended
}

// KillAt has the job killed at deadline, even if this process is suspended by then. It
// replaces any earlier deadline.
func (j *Job) KillAt(deadline time.Time) {
	j.guard.send(int64(systemClock() + time.Until(deadline)))
}

// Stop ends whatever is left of the job: with SIGTERM, and with SIGKILL after grace.
func (j *Job) Stop(grace time.Duration) error {
	defer j.guard.dismiss()
	defer j.terminal.reclaim()
	killAt := time.Now().Add(grace)
	groups := liveGroups([]int{j.pid})
	signalGroups(groups, syscall.SIGTERM)
	signalGroups(groups, syscall.SIGCONT)
	for len(groups) > 0 {
		time.Sleep(stopPoll)
		groups = liveGroups(groups)
		if overdue := time.Since(killAt); overdue >= 0 && len(groups) > 0 {
			signalGroups(groups, syscall.SIGKILL)
			if overdue > killWait {
				return fmt.Errorf("process group %d is still running after SIGKILL", groups[0])
			}
		}
	}
	return nil
}

func signalGroups(groups []int, sig syscall.Signal) {
	for _, group := range groups {
		_ = syscall.Kill(-group, sig) // survivors are noticed by the caller
	}
}

// existingGroups returns the process groups that have a member, which may be a zombie.
func existingGroups(groups []int) (existing []int) {
	for _, group := range groups {
		if !errors.Is(syscall.Kill(-group, 0), syscall.ESRCH) {
			existing = append(existing, group)
		}
	}
	return existing
}
