package server

import (
	"fmt"
	"log"
	"os"
)

// raft-wal indirectly imports coreos/pkg/capnslog, whose init redirects the standard
// logger, and with it slog's default, to its own format or to journald. Undo that before
// main runs by restoring the defaults. What an earlier init function had set is lost.
func init() {
	if fmt.Sprintf("%T", log.Writer()) != "capnslog.packageWriter" {
		return
	}
	log.SetOutput(os.Stderr)
	if log.Flags() == 0 {
		log.SetFlags(log.LstdFlags)
	}
}
