//go:build !linux

package job

import "syscall"

// Attributes puts a child into a process group of its own, so that Ctrl-C reaches only its
// parent. Unlike on Linux, the kernel does not kill it when the parent dies.
func Attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true}
}

// liveGroups returns those of groups that still have a process.
func liveGroups(groups []int) []int { return existingGroups(groups) }
