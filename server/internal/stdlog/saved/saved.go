// Package saved records the standard logger's settings for package stdlog.
package saved

import (
	"log"

	// With capnslog's imports, this package is ready for initialization no earlier than capnslog.
	_ "bufio"
	_ "log/syslog"
	_ "path/filepath"

	_ "github.com/coreos/go-systemd/journal"
)

// The settings before capnslog changed them.
var (
	Writer = log.Writer()
	Flags  = log.Flags()
	Prefix = log.Prefix()
)
