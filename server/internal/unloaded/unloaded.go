// Package unloaded finds data that an operator would expect a node to load, but that it does not: the
// files of Redis, and the nodes of coordd local.
package unloaded

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"coordd/raftfsm"
	"coordd/server/internal/settings"
)

// Find returns an error that names such data and says how to load it, or nil. It looks in the data directory.
// A node that is not embedded also looks where Redis would, if it had the same arguments.
func Find(s *settings.Settings, embedded bool) error {
	if !s.Durable() {
		return nil
	}
	if raftfsm.Founders(filepath.Join(s.Dir, "node-1")) > 0 {
		return fmt.Errorf("%s has the nodes of coordd local, whose data this node does not load; to resume them, run: coordd local --dir %[1]s", s.Dir)
	}
	var paths []string
	entries, _ := os.ReadDir(s.Dir) // Raft reports a directory that cannot be read
	for _, entry := range entries {
		if ext := filepath.Ext(entry.Name()); ext == ".rdb" || ext == ".aof" {
			paths = append(paths, filepath.Join(s.Dir, entry.Name()))
		}
	}
	dirs := []string{s.Dir}
	if !embedded {
		dirs = append(dirs, s.Redis.Dir)
	}
	var appendOnly []string
	for _, dir := range dirs {
		paths = append(paths, filepath.Join(dir, s.Redis.RDB))
		appendOnly = append(appendOnly, filepath.Join(dir, s.Redis.AOF), filepath.Join(dir, s.Redis.AOFDir))
	}
	for _, path := range slices.Concat(appendOnly, paths) { // append-only data is newer than a dump beside it
		if _, err := os.Stat(path); err == nil {
			return explain(s, path, slices.Contains(appendOnly, path) || filepath.Ext(path) == ".aof")
		}
	}
	return nil
}

func explain(s *settings.Settings, path string, isAppendOnly bool) error {
	command := "coordd import --addr " + s.Advertise
	if s.PlainPort() == 0 {
		command += " --tls"
	}
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if isAppendOnly {
		return fmt.Errorf("%s is append-only data of Redis, which coordd does not load; start Redis on it and send SAVE, "+
			"move Redis's files to another directory, start this node, and run: %s FILE.rdb", path, command)
	}
	return fmt.Errorf("%s is a Redis RDB file, which coordd does not load at startup; move it to another directory, "+
		"start this node, and run: %s FILE.rdb", path, command)
}
