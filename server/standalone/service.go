package standalone

import (
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"coordd/internal/wait"
	"coordd/server/internal/logging"
	"coordd/server/internal/node"
)

// JSONError marks an error of Load or Run that log-format asks to have printed as JSON.
type JSONError struct{ Err error }

// Error returns the message of Err.
func (e JSONError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e JSONError) Unwrap() error { return e.Err }

func inFormat(format string, err error) error {
	if err != nil && strings.EqualFold(format, "json") {
		return JSONError{err}
	}
	return err
}

// service reports a node's state to whatever runs the process.
type service struct {
	*Config
	queue *logging.Queue
}

// log is not filtered by log-level.
func (s service) log() *slog.Logger { return slog.New(s.queue.Handler()) }

const (
	notifyTimeout = 5 * time.Second // for a service manager that reads nothing
	outputTimeout = time.Second     // for a pipe that is full, or a disk that hangs
)

// notify sends a message of the sd_notify protocol if NOTIFY_SOCKET is set.
func (s service) notify(state string) {
	failed := func(err error) {
		if s.settings.Daemonize == "no" { // a daemon outlives the parent that listened
			s.log().Warn("cannot notify the service manager", "error", err)
		}
	}
	send := func() {
		if _, err := daemon.SdNotify(false, state); err != nil {
			failed(err)
		}
	}
	if !wait.ReturnsWithin(notifyTimeout, send) {
		failed(os.ErrDeadlineExceeded)
	}
}

// waitsForUpgrade lets daemonize return, since its caller may start the other nodes next. systemd ignores the message.
func (s service) waitsForUpgrade() { s.notify("X_COORDD_UPGRADE=waiting") }

// ready announces that n serves clients.
func (s service) ready(n *node.Node, stdout io.Writer) {
	if err := s.writePIDFile(os.O_TRUNC); err != nil {
		n.Log().Warn("cannot write pidfile", "error", err)
	}
	isJSON := s.settings.LogFormat == "json"
	if isJSON || n.Log().Enabled(context.Background(), slog.LevelInfo) {
		attrs := []any{"version", node.Version, "node", n.Raft().ID()}
		for _, name := range []string{"addr", "tls-port", "cluster-port", "sentinel-port", "unixsocket", "peer-addr", "dir"} {
			if value := s.Get(name); value != "" && value != "0" {
				attrs = append(attrs, strings.ReplaceAll(name, "-", "_"), value)
			}
		}
		if !s.settings.Durable() {
			attrs = append(attrs, "ephemeral", true)
		}
		if addr := n.HTTPAddr(); addr != "" {
			attrs = append(attrs, "http_addr", addr)
		}
		if addr := n.DNSAddr(); addr != "" {
			attrs = append(attrs, "dns_addr", addr)
		}
		s.log().Info("Ready to accept connections", attrs...) // test fixtures for Redis wait for these words
	}
	if !isJSON {
		wait.ReturnsWithin(outputTimeout, func() { n.PrintBanner(stdout) })
	}
	s.notify("READY=1")
}

// ended cleans up before the process exits with err, which may be nil, and returns the
// error for main to print.
func (s service) ended(err error) error {
	wait.ReturnsWithin(outputTimeout, s.removePIDFile)
	if err != nil {
		wait.ReturnsWithin(outputTimeout, func() { s.notify("STATUS=" + strings.ReplaceAll(err.Error(), "\n", "; ")) })
		if s.settings.LogFile != "" {
			s.log().Error(err.Error())
		}
	}
	s.queue.Flush()
	return s.FormatError(err)
}

func pidLine() string { return strconv.Itoa(os.Getpid()) + "\n" }

// writePIDFile writes pidfile, if it is set. ifExists is os.O_EXCL or os.O_TRUNC.
func (s service) writePIDFile(ifExists int) error {
	path, err := s.settings.InDir(s.settings.PIDFile)
	if s.settings.PIDFile == "" || err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|ifExists, 0o644) // #nosec G302 -- supervisors read the pid
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.WriteString(pidLine())
	return err
}

// removePIDFile removes pidfile unless it belongs to another process.
func (s service) removePIDFile() {
	path, err := s.settings.InDir(s.settings.PIDFile)
	if s.settings.PIDFile == "" || err != nil {
		return
	}
	if content, _ := os.ReadFile(path); string(content) == pidLine() {
		_ = os.Remove(path) // the next start replaces a stale file
	}
}
