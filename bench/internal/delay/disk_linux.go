package delay

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// notification is struct seccomp_notif; see seccomp_unotify(2).
type notification struct {
	id      uint64
	thread  uint32
	_       uint32
	syscall int32
	_       uint32
	_       uint64
	args    [6]uint64
}

// response is struct seccomp_notif_resp.
type response struct {
	id    uint64
	_     int64
	errno int32 // negative
	_     uint32
}

// intercept installs the filter on the calling thread and starts serving its notifications.
func (d *Disk) intercept() error {
	const jumpIfEqual, ret = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, unix.BPF_RET | unix.BPF_K
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the system call number
		{Code: jumpIfEqual, K: unix.SYS_FSYNC, Jt: 2},
		{Code: jumpIfEqual, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: ret, K: unix.SECCOMP_RET_ALLOW},
		{Code: ret, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("setting no_new_privs: %w", err)
	}
	// Without WAIT_KILLABLE_RECV, Go's preemption signals would restart a call and its delay.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return fmt.Errorf("installing a seccomp filter (Linux 5.19 or later is needed): %w", errno)
	}
	go d.serve(listener, new(atomic.Int32))
	return nil
}

// serve answers one call at a time, until the process exits. It starts another server when
// none is left idle, so there is one more of them than there have been concurrent calls.
func (d *Disk) serve(listener uintptr, idle *atomic.Int32) {
	for {
		idle.Add(1)
		call := receive(listener)
		due := time.Now().Add(d.get())
		if idle.Add(-1) == 0 {
			go d.serve(listener, idle)
		}
		reply := response{id: call.id}
		if errno := unix.Errno(0); errors.As(call.perform(), &errno) {
			reply.errno = -int32(errno)
		}
		for left := time.Until(due); left > 0; left = time.Until(due) {
			wait := unix.NsecToTimespec(int64(left))
			_ = unix.Nanosleep(&wait, nil) // the loop resumes after a signal
		}
		for ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&reply)) == unix.EINTR {
			// Any other error means that the caller has been killed.
		}
	}
}

func receive(listener uintptr) notification {
	for {
		var call notification
		switch errno := ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&call)); errno {
		case 0:
			return call
		case unix.EINTR, unix.ENOENT: // a signal came, here or in the caller
		default:
			panic(fmt.Sprintf("receiving a seccomp notification: %v", errno))
		}
	}
}

// perform syncs the caller's file, so that the real disk's time is part of the delay and not
// added to it.
func (n notification) perform() error {
	fd, err := unix.Open(fmt.Sprintf("/proc/%d/fd/%d", n.thread, int32(n.args[0])), unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	if n.syscall == unix.SYS_FDATASYNC {
		return unix.Fdatasync(fd)
	}
	return unix.Fsync(fd)
}

func ioctl(fd, request uintptr, arg unsafe.Pointer) unix.Errno {
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, request, uintptr(arg))
	return errno
}
