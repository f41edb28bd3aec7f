package server

import (
	"fmt"
	"log"
	"os"
)

// raft-wal indirectly imports coreos/pkg/capnslog, whose init redirects the standard
// logger, and with it slog's default, to its own format or to journald. Undo that before
// main runs, so that importing this package does not change a program's logging.
func init() {
	if fmt.Sprintf("%T", log.Writer()) != "capnslog.packageWriter" {
		return
	}
	log.SetOutput(os.Stderr)
	if log.Flags() == 0 {
		log.SetFlags(log.LstdFlags)
	}
}
