// Package host stands for a package of an application that configures the standard logger early.
package host

import (
	"log"
	"log/slog"
	"os"
)

// Env is the variable that makes it do so.
const Env = "TEST_HOST_LOGGER"

// Logger is slog's default before coordd is initialized.
var Logger = configure()

func configure() *slog.Logger {
	if os.Getenv(Env) != "" {
		log.SetOutput(os.Stdout)
		log.SetFlags(log.Lshortfile)
		log.SetPrefix("host: ")
	}
	return slog.Default()
}
