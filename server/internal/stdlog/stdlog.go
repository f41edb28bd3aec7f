// Package stdlog undoes the init function of coreos/pkg/capnslog, which raft-wal imports
// indirectly. That redirects the standard logger, and with it slog's default, to its own format
// or to journald.
//
// Of the packages whose imports are initialized, Go takes the first by import path. Package saved
// therefore runs just before capnslog, and this one just after it.
package stdlog

import (
	"log"

	_ "github.com/coreos/pkg/capnslog" // for the order of initialization

	"coordd/server/internal/stdlog/saved"
)

func init() {
	log.SetOutput(saved.Writer)
	log.SetFlags(saved.Flags)
	log.SetPrefix(saved.Prefix)
}
