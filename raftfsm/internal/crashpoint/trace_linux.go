package crashpoint

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The operations by system call number: those on a descriptor, and those on a path.
var (
	descriptorCalls = map[uint64]string{
		unix.SYS_WRITE: "write", unix.SYS_PWRITE64: "write", unix.SYS_FSYNC: "sync", unix.SYS_FDATASYNC: "sync",
		unix.SYS_FTRUNCATE: "truncate", unix.SYS_FALLOCATE: "allocate",
	}
	pathCalls = map[uint64]string{
		unix.SYS_OPENAT: "create", unix.SYS_MKDIRAT: "mkdir", unix.SYS_UNLINKAT: "remove",
		unix.SYS_RENAMEAT: "rename", unix.SYS_RENAMEAT2: "rename",
	}
)

// syscallStop is the signal of a thread that enters or leaves a system call.
const syscallStop = unix.SIGTRAP | 0x80

// trace runs cmd to its end, one file operation at a time. It calls after when an operation
// on a path, or on a descriptor below root, has completed, and before the next one begins.
func trace(cmd *exec.Cmd, root string, after func(operation) error) error {
	runtime.LockOSThread() // the tracer is a thread, not a process
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = &syscall.SysProcAttr{Ptrace: true, Setpgid: true}
	if err := cmd.Start(); errors.Is(err, unix.EPERM) || errors.Is(err, unix.ENOSYS) {
		return fmt.Errorf("%w: %w", ErrUnsupported, err)
	} else if err != nil {
		return err
	}
	defer reap(cmd.Process)
	pid := cmd.Process.Pid
	if _, _, err := wait(pid); err != nil {
		return err
	}
	if err := unix.PtraceSetOptions(pid, unix.PTRACE_O_TRACESYSGOOD|unix.PTRACE_O_TRACECLONE|unix.PTRACE_O_EXITKILL); err != nil {
		return err
	}
	if err := unix.PtraceSyscall(pid, 0); err != nil {
		return err
	}
	for {
		thread, status, err := wait(-pid)
		switch {
		case err != nil:
			return err
		case status.Stopped():
			// ESRCH: another thread has ended the process meanwhile.
			if err := resume(thread, status.StopSignal(), root, after); err != nil && !errors.Is(err, unix.ESRCH) {
				return err
			}
		case thread == pid && status.ExitStatus() == 0:
			return nil
		case thread == pid:
			return fmt.Errorf("%s failed with wait status %#x", cmd.Path, status)
		}
	}
}

// resume continues a stopped thread. While it runs a file operation no other thread is
// resumed, so none can begin one.
func resume(thread int, signal unix.Signal, root string, after func(operation) error) error {
	if signal == unix.SIGTRAP || signal == unix.SIGSTOP { // a new thread
		return unix.PtraceSyscall(thread, 0)
	}
	if signal != syscallStop {
		return unix.PtraceSyscall(thread, int(signal))
	}
	op, err := entering(thread, root)
	if err != nil {
		return err
	}
	if err := unix.PtraceSyscall(thread, 0); err != nil || op.name == "" {
		return err
	}
	if _, _, err := wait(thread); err != nil {
		return err
	}
	if err := after(op); err != nil {
		return err
	}
	return unix.PtraceSyscall(thread, 0)
}

// entering returns the file operation that a thread is about to run, or the zero value.
func entering(thread int, root string) (operation, error) {
	var info struct { // struct ptrace_syscall_info
		stop   uint8
		_      [23]byte
		number uint64
		args   [6]uint64
	}
	_, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_GET_SYSCALL_INFO, uintptr(thread),
		unsafe.Sizeof(info), uintptr(unsafe.Pointer(&info)), 0, 0)
	switch {
	case errno == unix.EIO:
		return operation{}, ErrUnsupported
	case errno != 0:
		return operation{}, errno
	case info.stop != unix.PTRACE_SYSCALL_INFO_ENTRY,
		info.number == unix.SYS_OPENAT && info.args[2]&(unix.O_CREAT|unix.O_TRUNC) == 0:
		return operation{}, nil
	}
	if name, ok := descriptorCalls[info.number]; ok {
		path, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", thread, info.args[0])) // a bad descriptor changes no file
		if file, ok := strings.CutPrefix(path, root+"/"); ok {
			return operation{name, file}, nil
		}
	}
	return operation{name: pathCalls[info.number]}, nil
}

func wait(pid int) (thread int, status unix.WaitStatus, err error) {
	for {
		if thread, err = unix.Wait4(pid, &status, unix.WALL, nil); err != unix.EINTR {
			return thread, status, err
		}
	}
}

// reap ends a traced process, if it still runs, and collects all its threads.
func reap(p *os.Process) {
	_ = p.Kill() // fails if it has exited
	for err := error(nil); err == nil; {
		_, _, err = wait(-p.Pid)
	}
	_ = p.Release()
}
