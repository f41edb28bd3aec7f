package settings

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
)

// Process holds the settings for running as a service.
type Process struct {
	LogFormat string // "text" or "json"
	LogFile   string
	PIDFile   string
	Daemonize string // "yes" or "no"
}

func (s *Settings) processRows() []setting {
	return []setting{
		{"log-level", "loglevel", "debug|info|warn|error", "info", logLevel(&s.LogLevel),
			"Minimum severity of the messages logged. Redis's loglevel, with verbose, notice, warning or nothing, works too."},
		{"log-format", "", "text|json", "text", oneOf(&s.LogFormat, "text", "json"),
			"Format of the log. With json every line of output is a JSON object, including startup and fatal errors."},
		{"logfile", "", "FILE", "", text(&s.LogFile),
			"File to append the log to. It can be rotated without a signal. A relative path starts at dir. Default: standard error."},
		{"pidfile", "", "FILE", "", text(&s.PIDFile),
			"File that holds the process ID while the coordd command runs. A relative path starts at dir. Default: none."},
		{"daemonize", "", "yes|no", "no", oneOf(&s.Daemonize, "yes", "no"),
			"Run the coordd command in the background. Without logfile the log is discarded. It has no effect in a systemd " +
				"service of Type=notify or as process 1 of a container."},
	}
}

// redisWords maps the values that Redis and Valkey have for a setting to coordd's.
var redisWords = map[string]map[string]string{
	"log-level":  {"verbose": "info", "notice": "info", "warning": "warn", "nothing": "error"},
	"log-format": {"legacy": "text", "logfmt": "text"},
}

// canonicalValue returns the row's choice that text spells, in any case, or else text.
func (row setting) canonicalValue(text string) string {
	lower := strings.ToLower(text)
	if slices.Contains(strings.Split(row.syntax, "|"), lower) {
		return lower
	}
	return cmp.Or(redisWords[row.name][lower], text)
}

// InDir returns the absolute path of a file that Redis, which changes to its data
// directory, would create at path.
func (s *Settings) InDir(path string) (string, error) {
	if filepath.IsAbs(path) {
		return path, nil
	}
	return filepath.Abs(filepath.Join(s.Dir, path))
}
