// Package standalone is the interface between the coordd command and the server: settings
// from flags and the environment, a node that owns its process, and the offline tools.
// To embed a node in another program, use package server.
package standalone

import (
	"context"
	"errors"
	"io"
	"log/slog"

	"coordd/raftfsm"
	"coordd/server/internal/node"
	"coordd/server/internal/settings"
)

// Limits that a tool needs to lay out a cluster.
const (
	MaxVoters      = settings.MaxVoters      // largest bootstrap-expect
	PeerPortOffset = settings.PeerPortOffset // default distance from the client port to the peer port
)

// ErrInvalidConfig matches errors about a setting's name or value.
var ErrInvalidConfig = settings.ErrInvalid

// Version returns the version of coordd.
func Version() string { return node.Version }

// Setting documents one setting.
type Setting = settings.Description

// Settings lists all settings, grouped by section.
func Settings() []Setting { return settings.Describe() }

// Config is a validated set of settings.
type Config struct {
	settings settings.Settings
	values   settings.Values
	environ  []string
}

// Load merges flags (by setting name), environ (as from os.Environ), the config file
// and the defaults, in that order of precedence.
func Load(flags map[string]string, environ []string) (*Config, error) {
	values, err := settings.FromCommandLine(flags, environ)
	if err != nil {
		return nil, err
	}
	s, err := values.Parse(settings.ExternalTLS{})
	if err != nil {
		return nil, err
	}
	return &Config{s, values, environ}, nil
}

// Get returns a setting by its CONFIG GET name. The password is not redacted.
func (c *Config) Get(name string) string { return c.settings.RedisConfig()[name] }

// Process holds the process-wide operations that main provides. All are required.
type Process struct {
	Stdout, Stderr io.Writer

	Exit           func(error)       // ends the process after a fatal error
	OnSIGHUP       func(f func())    // arranges for f to be called on SIGHUP
	GC             func()            // forces a garbage collection
	SetMemoryLimit func(bytes int64) // sets the runtime's soft memory limit
	// Started is called once the node serves. activity counts its commands and log entries.
	Started func(activity func() uint64)
}

// Run runs a node until ctx ends or the node stops. SHUTDOWN and removal from the cluster
// are not errors, or a supervisor would restart the node.
func Run(ctx context.Context, c *Config, p Process) error {
	n, err := node.New(c.settings, node.Options{
		LogHandler: slog.NewTextHandler(p.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}),
		OnFatal:    p.Exit, GC: p.GC, SetMemoryLimit: p.SetMemoryLimit,
	})
	if err != nil {
		return err
	}
	c.settings.Warn(n.Log(), c.values, c.environ)
	p.OnSIGHUP(func() { n.ReloadCertificates("SIGHUP") })
	if err := n.Start(ctx); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	p.Started(n.Activity)
	n.PrintBanner(p.Stdout)
	err = n.AwaitStop(ctx)
	if errors.Is(err, node.ErrShutdown) || errors.Is(err, node.ErrRemoved) {
		err = nil
	}
	return errors.Join(err, n.Close())
}

// Check verifies the data directory of a stopped node without changing it.
func Check(dir string) ([]raftfsm.Finding, error) { return node.Check(dir) }

// Recover turns dir into a new single-node cluster and returns where the old files are
// kept. If confirm returns an error, nothing is changed.
func Recover(dir string, confirm func([]raftfsm.Finding) error) (backup string, err error) {
	return node.Recover(dir, confirm)
}
