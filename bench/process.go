package main

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"

	"coordd/bench/internal/launch"
)

// process is one server that this run has started and will end.
type process struct {
	name string // as the page calls it, such as "coordd, 3 nodes: node 2"
	addr string // its client port
	dir  string // its data; its output is in dir/output

	*launch.Process
}

// start runs a server with its data directory as working directory.
func start(name, addr, dir, binary string, args ...string) (*process, error) {
	cmd := exec.Command(binary, args...)
	cmd.Dir = dir
	// Its own process group: Ctrl-C reaches bench only, which then stops its
	// servers in order.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p, err := launch.Start(name, dir, cmd)
	if err != nil {
		return nil, err
	}
	return &process{name: name, addr: addr, dir: dir, Process: p}, nil
}

// again starts a process that has ended anew, in its folder.
func (p *process) again() (*process, error) {
	return start(p.name, p.addr, p.dir, p.Cmd.Path, p.Cmd.Args[1:]...)
}

// peakBytes is the most memory the process has had in use at once, residentBytes
// what it has now. Zero where the system does not tell.
func (p *process) peakBytes() int64     { return p.statusBytes("VmHWM:") }
func (p *process) residentBytes() int64 { return p.statusBytes("VmRSS:") }

func (p *process) statusBytes(field string) int64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Cmd.Process.Pid))
	if err != nil {
		return 0
	}
	return parseStatus(string(status), field)
}

// parseStatus finds a line such as "VmHWM:   12345 kB" of /proc/PID/status.
func parseStatus(status, field string) int64 {
	for line := range strings.Lines(status) {
		rest, found := strings.CutPrefix(line, field)
		if !found {
			continue
		}
		kilobytes, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
		if err != nil {
			return 0
		}
		return kilobytes << 10
	}
	return 0
}
