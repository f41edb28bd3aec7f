package main

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// A measure is something that is read of every node and must not grow.
type measure struct {
	name      string
	tolerance tolerance // in the unit of the name
	read      func(l *look) (float64, error)
}

const goroutines = "goroutines" // the name of the measure, and of the field of INFO

// measures are in the order in which they are shown. Whoever tolerates less finds a
// smaller leak, and now and then one that is not there: what is given here is some
// times of what a series of a healthy cluster moved by.
var measures = []measure{
	{"resident memory, MB", tolerance{0.15, 16}, func(l *look) (float64, error) {
		bytes, err := cluster.ResidentBytes(l.node.PID())
		return float64(bytes) / (1 << 20), err
	}},
	{"live heap, MB", tolerance{0.15, 4}, func(l *look) (float64, error) {
		bytes, err := l.field("used_memory_live")
		return bytes / (1 << 20), err
	}},
	{goroutines, tolerance{0.05, 20}, func(l *look) (float64, error) { return l.field(goroutines) }},
	{"open files", tolerance{0.05, 10}, func(l *look) (float64, error) {
		n, err := cluster.OpenFiles(l.node.PID())
		return float64(n), err
	}},
	{"clients", tolerance{0.05, 5}, func(l *look) (float64, error) { return l.field("connected_clients") }},
	{"disk, MB", tolerance{0.25, 16}, func(l *look) (float64, error) {
		bytes, err := diskBytes(l.node.Dir)
		return float64(bytes) / (1 << 20), err
	}},
	{"keys", tolerance{0.02, 200}, func(l *look) (float64, error) { return l.keys() }},
	{"CPU, us per operation", tolerance{0.30, 20}, func(l *look) (float64, error) {
		return float64(l.worked.Microseconds()) / float64(max(l.turns, 1)), nil
	}},
}

// A look is one reading of one node.
type look struct {
	node   *cluster.Node
	info   map[string]string // INFO
	worked time.Duration     // processor time that the node has used since the last look
	turns  int64             // that all clients have had since then
}

func (l *look) field(name string) (float64, error) {
	value, err := strconv.ParseFloat(l.info[name], 64)
	if err != nil {
		return 0, fmt.Errorf("INFO, %s: %w", name, err)
	}
	return value, nil
}

// keys is how many the node holds, also those that are past their deadline.
func (l *look) keys() (float64, error) {
	_, text, _ := strings.Cut(l.info["db0"], "keys=")
	text, _, _ = strings.Cut(text, ",")
	n, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return 0, fmt.Errorf("INFO, db0: %w", err)
	}
	return n, nil
}

// terms is the sum of the terms of all groups: it rises with each election.
func (l *look) terms() (sum int64, err error) {
	for name, group := range l.info {
		if !strings.HasPrefix(name, "raft_group_") {
			continue
		}
		_, text, _ := strings.Cut(group, "term=")
		text, _, _ = strings.Cut(text, ",")
		term, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("INFO, %s: %w", name, err)
		}
		sum += term
	}
	return sum, nil
}

// diskBytes is what a folder takes of its disk. Files that go meanwhile do not count.
func diskBytes(dir string) (sum int64, err error) {
	err = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil
		}
		if info, err := d.Info(); err == nil {
			if stat, ok := info.Sys().(*syscall.Stat_t); ok {
				sum += stat.Blocks * 512 // the unit of stat, whatever the file system's blocks are
			}
		}
		return nil
	})
	return sum, err
}
