package scaleout

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// quotaPeriod is the kernel's default, in microseconds.
const quotaPeriod = 100_000

// cpuController is the root of the cgroup hierarchy that limits CPU time.
type cpuController struct {
	dir string
	v2  bool
}

// findCPUController looks below the directory where cgroups are mounted.
func findCPUController(mount string) (cpuController, error) {
	if _, err := os.Stat(filepath.Join(mount, "cpu", "cpu.cfs_quota_us")); err == nil {
		return cpuController{dir: filepath.Join(mount, "cpu")}, nil
	}
	enabled, err := os.ReadFile(filepath.Join(mount, "cgroup.subtree_control"))
	if err != nil {
		return cpuController{}, fmt.Errorf("CPU quotas need Linux with cgroup v1 or v2 at %s", mount)
	}
	if !slices.Contains(strings.Fields(string(enabled)), "cpu") {
		return cpuController{}, fmt.Errorf("CPU quotas need the cpu controller: write +cpu to %s/cgroup.subtree_control", mount)
	}
	return cpuController{dir: mount, v2: true}, nil
}

// cgroup is the directory of one. It can be removed once its processes have exited.
type cgroup string

// newCgroup makes a cgroup that may use a part of one core.
func (c cpuController) newCgroup(cores float64) (cgroup, error) {
	dir, err := os.MkdirTemp(c.dir, "coordd-bench-")
	if err != nil {
		return "", fmt.Errorf("CPU quotas need permission to create cgroups, which root usually has: %w", err)
	}
	g, quota := cgroup(dir), int(cores*quotaPeriod)
	if c.v2 {
		err = g.write("cpu.max", fmt.Sprint(quota, " ", quotaPeriod))
	} else {
		err = errors.Join(g.write("cpu.cfs_period_us", strconv.Itoa(quotaPeriod)), g.write("cpu.cfs_quota_us", strconv.Itoa(quota)))
	}
	if err != nil {
		return "", errors.Join(err, g.remove())
	}
	return g, nil
}

func (g cgroup) write(file, value string) error {
	return os.WriteFile(filepath.Join(string(g), file), []byte(value), 0o644)
}

// add moves a process with all its threads. Its later children belong to the cgroup too.
func (g cgroup) add(pid int) error { return g.write("cgroup.procs", strconv.Itoa(pid)) }

// remove retries for a moment, since a killed child, such as an AOF rewrite, may still be exiting.
func (g cgroup) remove() error {
	err := os.Remove(string(g))
	for tries := 0; errors.Is(err, syscall.EBUSY) && tries < 100; tries++ {
		time.Sleep(20 * time.Millisecond)
		err = os.Remove(string(g))
	}
	return err
}
