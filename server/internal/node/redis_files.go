package node

import (
	"fmt"
	"os"
	"path/filepath"
)

// warnAboutRedisFiles points out Redis's data in the data directory, which an operator who
// replaced redis-server expects to be loaded.
func (n *Node) warnAboutRedisFiles() {
	s := n.settings
	command := "coordd import --addr " + s.Advertise
	if s.PlainPort() == 0 {
		command += " --tls"
	}
	entries, _ := os.ReadDir(s.Dir) // Raft has opened the directory
	for _, entry := range entries {
		switch path := filepath.Join(s.Dir, entry.Name()); {
		case filepath.Ext(path) == ".rdb":
			n.log.Warn(fmt.Sprintf("found a Redis RDB file, which is not loaded at startup; to import it, run: %s %s", command, path))
		case filepath.Ext(path) == ".aof" || entry.Name() == "appendonlydir":
			n.log.Warn(fmt.Sprintf("found Redis append-only data, which is not loaded; start Redis on it, send SAVE, then run: %s dump.rdb", command), "path", path)
		}
	}
}
