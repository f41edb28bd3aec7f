package runner

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"time"

	"coordd/bench/internal/stats"
)

// Machine prints the section that describes the machine.
func (b *B) Machine() {
	dir, err := filepath.EvalSymlinks(b.TempDir())
	b.Check(err)
	filesystem := parseFilesystem(readFile("/proc/self/mountinfo"), dir)
	if filesystem == "tmpfs" {
		filesystem += " (in memory: nothing here was written to a disk)"
	}
	kilobytes, _ := strconv.ParseFloat(find(`MemTotal:\s+(\d+)`, readFile("/proc/meminfo")), 64) // 0 if unknown
	syncs, err := TimeSyncs(dir, b.Size(300))
	b.Check(err)
	b.Text("## Machine\n\nThe main benchmark ran on this machine. A section that names another CPU ran on another one.")
	b.Table(2, "machine |")
	b.Row("CPU | %s", describeCPU())
	b.Row("memory | %.1f GB", kilobytes/(1<<20))
	b.Row("kernel | %s", find(`(.+)`, readFile("/proc/sys/kernel/osrelease")))
	b.Row("file system of the data | %s", filesystem)
	b.Row("fdatasync of 512 bytes | median %.0f us, p99 %.0f us", 1000*syncs.Percentile(50), 1000*syncs.Percentile(99))
	b.Row("Go | %s", runtime.Version())
}

func describeCPU() string {
	return find(`model name\s*: (.*)`, readFile("/proc/cpuinfo")) + ", " + Count(runtime.NumCPU(), "core")
}

// RedisVersion returns the name and version of a binary of redis-server.
func (b *B) RedisVersion(binary string) string {
	return "Redis " + find(` v=(\S+)`, b.output(binary, "--version"))
}

// EtcdVersion returns the name and version of the etcd on the PATH.
func (b *B) EtcdVersion() string {
	return "etcd " + find(`etcd Version: (\S+)`, b.output("etcd", "--version"))
}

// UhahaVersion returns the name and version of the uhaha that bench/uhaha pins.
func (b *B) UhahaVersion() string {
	return "uhaha " + find(`tidwall/uhaha (v\S+)`, readFile(filepath.Join(b.Root, "bench", "uhaha", "go.mod")))
}

// TimeSyncs times, in ms, the fdatasync after each of n appends of 512 bytes. That is the least
// that a durable log waits for.
func TimeSyncs(dir string, n int) (times stats.Series, err error) {
	file, err := os.Create(filepath.Join(dir, "syncs"))
	if err != nil {
		return nil, err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	for len(times) < n && err == nil {
		if _, err = file.Write(make([]byte, 512)); err == nil {
			began := time.Now()
			err = datasync(file)
			times = append(times, stats.Millis(time.Since(began)))
		}
	}
	return times, err
}

// find returns what the pattern's group first matches.
func find(pattern, text string) string {
	if match := regexp.MustCompile(pattern).FindStringSubmatch(text); match != nil {
		return match[1]
	}
	return "unknown"
}

// parseFilesystem finds, in /proc/self/mountinfo, the mount that holds path: the
// longest mount point that path begins with, the last one if several are equal.
// A line is "36 35 98:0 /root /mnt/point options [tags] - ext4 /dev/sda1 ...".
func parseFilesystem(mountinfo, path string) string {
	best, filesystem := -1, "unknown"
	for line := range strings.Lines(mountinfo) {
		place, kind, found := strings.Cut(line, " - ")
		before, after := strings.Fields(place), strings.Fields(kind)
		if !found || len(before) < 5 || len(after) < 1 {
			continue
		}
		point := strings.ReplaceAll(before[4], `\040`, " ")
		inside := path == point || strings.HasPrefix(path, strings.TrimSuffix(point, "/")+"/")
		if inside && len(point) >= best {
			best, filesystem = len(point), after[0]
		}
	}
	return filesystem
}

// commit names the source, with "+" if files other than the benchmarks' pages have changed.
func (b *B) commit() string {
	name := find(`(\w+)`, b.output("git", "rev-parse", "--short", "HEAD"))
	if b.output("git", "status", "--porcelain", "--", ".", ":!bench/*.md", ":!bench/"+chartsDir) != "" {
		name += "+"
	}
	return name
}

// output is "" for a program that is not installed.
func (b *B) output(program string, args ...string) string {
	cmd := exec.Command(program, args...)
	cmd.Dir = b.Root
	out, _ := cmd.Output()
	return string(out)
}

// readFile is "" for a file that cannot be read.
func readFile(path string) string {
	content, _ := os.ReadFile(path)
	return string(content)
}
