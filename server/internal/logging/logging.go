// Package logging builds the log handler that the log-format and logfile settings describe, and the
// queue that keeps it from holding up the node.
package logging

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"

	"coordd/server/internal/settings"
)

// NewHandler returns a handler for all levels. It writes to out unless logfile is set and takes the message.
func NewHandler(s *settings.Settings, out io.Writer) (slog.Handler, error) {
	if s.LogFile != "" {
		path, err := s.InDir(s.LogFile)
		if err == nil {
			err = os.MkdirAll(filepath.Dir(path), 0o700)
		}
		if err == nil {
			err = appendTo(path, nil)
		}
		if err != nil {
			return nil, fmt.Errorf(`logfile: %w; use --logfile "" to log to standard error`, err)
		}
		out = logFile{path, out}
	}
	options := &slog.HandlerOptions{Level: slog.LevelDebug}
	if s.LogFormat == "json" {
		options.ReplaceAttr = readable
		return slog.NewJSONHandler(out, options), nil
	}
	return slog.NewTextHandler(out, options), nil
}

// readable writes durations and addresses as text instead of nanoseconds and structs.
func readable(_ []string, a slog.Attr) slog.Attr {
	if v, ok := a.Value.Any().(fmt.Stringer); ok && a.Value.Kind() != slog.KindTime {
		return slog.String(a.Key, fmt.Sprint(v))
	}
	return a
}

// logFile is opened for each line, so that logrotate rules written for Redis, which send
// no signal, keep working.
type logFile struct {
	path     string
	fallback io.Writer // for a line that the file does not take
}

func (f logFile) Write(line []byte) (int, error) {
	if appendTo(f.path, line) != nil {
		return f.fallback.Write(line)
	}
	return len(line), nil
}

func appendTo(path string, line []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o640) // #nosec G302 -- log collectors read through the group
	if err != nil {
		return err
	}
	_, err = f.Write(line)
	return errors.Join(err, f.Close())
}
