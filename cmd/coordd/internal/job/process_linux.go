package job

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// Attributes puts a child into a process group of its own, so that Ctrl-C reaches only its
// parent, and has the kernel kill it when the thread that started it ends.
func Attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// liveGroups returns those of groups that have a running process, and the groups that their
// descendants have started, as timeout(1) does. Zombies do not count: in a container,
// nobody may be there to reap them.
func liveGroups(groups []int) (live []int) {
	if groups = existingGroups(groups); len(groups) == 0 {
		return nil
	}
	processes := runningProcesses()
	if len(processes) == 0 { // no /proc
		return groups
	}
	for grown := true; grown; {
		grown = false
		for _, p := range processes {
			belongs := slices.Contains(groups, p.group) || slices.Contains(live, processes[p.parent].group)
			if belongs && p.group > 1 && p.group != syscall.Getpgrp() && !slices.Contains(live, p.group) {
				live, grown = append(live, p.group), true
			}
		}
	}
	return live
}

type process struct{ parent, group int }

// runningProcesses reads /proc. The result is indexed by process ID.
func runningProcesses() map[int]process {
	processes := map[int]process{}
	dirs, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, dir := range dirs {
		stat, err := os.ReadFile(dir + "/stat")
		if err != nil {
			continue // it has ended
		}
		// The line begins: pid (name) state parent group. The name can hold anything.
		afterName := stat[bytes.LastIndexByte(stat, ')')+1:]
		var (
			pid   int
			state string
			p     process
		)
		if _, err := fmt.Sscan(filepath.Base(dir)+string(afterName), &pid, &state, &p.parent, &p.group); err == nil && state != "Z" {
			processes[pid] = p
		}
	}
	return processes
}
