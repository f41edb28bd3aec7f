// Package standalone is the interface between the coordd command and the server: settings
// from flags and the environment, a node that owns its process, and the offline tools.
// To embed a node in another program, use package server.
package standalone

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"coordd/commands/core"
	"coordd/commands/machine"
	"coordd/internal/statefulset"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/server/internal/logging"
	"coordd/server/internal/node"
	"coordd/server/internal/offline"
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

// IsCommand reports whether nodes serve a command. A subcommand's name is "container|sub".
func IsCommand(name string) bool {
	spec := machine.Standalone(1).Table().Lookup(name)
	return spec != nil && spec.Flags&core.Internal == 0
}

// RedisDirectives lists the Redis and Valkey directives that Load knows besides Settings.
func RedisDirectives() []string { return settings.RedisDirectives() }

// TakesList reports whether a setting's value is a space-separated list.
func TakesList(name string) bool { return settings.TakesList(name) }

// Accumulates reports whether a setting may be repeated, with one line of its value for
// each occurrence.
func Accumulates(name string) bool { return settings.Accumulates(name) }

// Config is a validated set of settings.
type Config struct {
	settings settings.Settings
	values   settings.Values
	environ  []string
}

// Load merges flags (by setting name), environ (as from os.Environ), the config file
// and the defaults, in that order of precedence.
func Load(flags map[string]string, environ []string) (*Config, error) {
	return LoadWithInput(flags, environ, "")
}

// LoadWithInput is Load with more lines of configuration, which follow the config file.
func LoadWithInput(flags map[string]string, environ []string, input string) (*Config, error) {
	var s settings.Settings
	values, err := settings.FromProcess(flags, environ, input)
	if err == nil {
		s, err = values.Parse(settings.ExternalTLS{})
	}
	if err != nil {
		return nil, inFormat(values["log-format"].Text, err)
	}
	return &Config{s, values, environ}, nil
}

// Get returns a setting by its CONFIG GET name. The password is not redacted.
func (c *Config) Get(name string) string { return c.settings.RedisConfig()[name] }

// HidesCluster reports whether the ordinary ports refuse Cluster clients. Get cannot tell, because
// CONFIG GET always shows cluster-enabled as no.
func (c *Config) HidesCluster() bool { return c.settings.Standalone() }

// AuthenticatesPeers reports whether there is a cluster secret or tls-cluster.
func (c *Config) AuthenticatesPeers() bool {
	return len(c.settings.Secrets) > 0 || c.settings.TLSCluster == "yes"
}

// FormatError wraps a non-nil err in JSONError if log-format is json.
func (c *Config) FormatError(err error) error { return inFormat(c.settings.LogFormat, err) }

// Process holds the process-wide operations that main provides. All are required.
type Process struct {
	Stdout, Stderr io.Writer

	Exit           func(error)       // ends the process after a fatal error
	OnSIGHUP       func(f func())    // arranges for f to be called on SIGHUP
	GC             func()            // forces a garbage collection, and should return the free memory to the OS
	SetMemoryLimit func(bytes int64) // sets the runtime's soft memory limit
}

// Run runs a node until ctx ends or the node stops. SHUTDOWN and removal from the cluster
// are not errors, or a supervisor would restart the node.
func Run(ctx context.Context, c *Config, p Process) (err error) {
	svc := service{c, logging.NewQueue(slog.DiscardHandler)}
	defer func() { err = svc.ended(err) }()
	handler, err := logging.NewHandler(&c.settings, p.Stderr)
	if err != nil {
		return err
	}
	svc.queue = logging.NewQueue(handler)
	n, err := node.New(c.settings, node.Options{
		Log: svc.queue, OnUpgradeWait: svc.waitsForUpgrade,
		OnFatal: func(err error) { p.Exit(svc.ended(err)) }, GC: p.GC, SetMemoryLimit: p.SetMemoryLimit,
	})
	if err != nil {
		return err
	}
	c.settings.Warn(n.Log(), c.values, c.environ)
	p.OnSIGHUP(func() { n.ReloadCertificates("SIGHUP") })
	_ = svc.writePIDFile(os.O_EXCL) // for a node that waits for peers; ready replaces another's file and reports errors
	current, inPod := statefulset.Current()
	pod, start := pod{current, n, &c.settings}, n.Start
	if inPod {
		start = pod.start
	}
	if err := start(ctx); err != nil {
		switch {
		case ctx.Err() != nil:
			return nil
		case inPod && errors.Is(err, node.ErrRemoved):
			return errors.Join(err, pod.retireDirectory())
		}
		return err
	}
	svc.ready(n, p.Stdout)
	if inPod {
		go pod.noteReady(ctx)
	}
	err = n.AwaitStop(ctx)
	svc.notify("STOPPING=1")
	switch {
	case inPod && err == nil:
		pod.leaveIfScaledAway()
	case inPod && errors.Is(err, node.ErrRemoved):
		return errors.Join(n.Close(), pod.retireDirectory())
	case errors.Is(err, node.ErrShutdown), errors.Is(err, node.ErrRemoved):
		err = nil
	}
	defer onSecondSignal(n.ForceStop)()
	return errors.Join(err, n.Close())
}

// onSecondSignal calls f at a SIGTERM or SIGINT, until stop is called. It ignores the first second,
// because a wrapper such as sudo may pass on a signal that the whole process group got.
func onSecondSignal(f func()) (stop func()) {
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		if wait.Sleep(ctx, time.Second) {
			signalled, release := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
			defer release()
			<-signalled.Done()
			f()
		}
	}()
	return stop
}

// Check verifies the data directory of a stopped node without changing it.
func Check(dir string) ([]raftfsm.Finding, error) { return offline.Check(dir) }

// RecoverOptions are for a directory that does not hold every group, or whose log crashes the node.
type RecoverOptions = node.RecoverOptions

// Recover turns dir into a new single-node cluster and returns where the old files are
// kept. If confirm returns an error, nothing is changed.
func Recover(dir string, opts RecoverOptions, confirm func([]raftfsm.Finding) error) (backup string, err error) {
	return offline.Recover(dir, offline.RecoverOptions(opts), confirm)
}
