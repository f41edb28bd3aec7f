package node

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"

	"coordd/server/internal/logging"
	"coordd/server/internal/testmode"
)

// Version is the version of coordd. A release changes it together with the changelog.
const Version = "0.10.0-dev"

// Options is what a node takes from its host program. Every field is optional.
type Options struct {
	Log *logging.Queue // filtered by log-level; nil discards

	// Listeners replace the ports in the settings. If Start fails, the caller closes them.
	Listener, TLSListener, ClusterListener, SentinelListener, PeerListener net.Listener
	// WrapListener wraps the combined client listener.
	WrapListener func(net.Listener) net.Listener
	// ClientTLS and PeerTLS replace the certificate files.
	ClientTLS, PeerTLS *tls.Config
	// Harness is set for the nodes of servertest.
	Harness *testmode.Harness

	// OnUpgradeWait is called when Start cannot finish before other nodes have been upgraded too.
	OnUpgradeWait func()
	// OnFatal is called after an unrecoverable error, before the node shuts down.
	OnFatal func(error)
	// GC and SetMemoryLimit let a node that owns its process keep it near the size of its data.
	GC             func()
	SetMemoryLimit func(bytes int64)
}

// embedded reports whether the node shares its process with a host program.
func (o *Options) embedded() bool { return o.GC == nil }

// levelFilter drops records below a level that can change at run time.
type levelFilter struct {
	slog.Handler
	level slog.Leveler
}

func (f levelFilter) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= f.level.Level() && f.Handler.Enabled(ctx, level)
}

func (f levelFilter) WithAttrs(attrs []slog.Attr) slog.Handler {
	return levelFilter{f.Handler.WithAttrs(attrs), f.level}
}

func (f levelFilter) WithGroup(name string) slog.Handler {
	return levelFilter{f.Handler.WithGroup(name), f.level}
}

// Log returns the node's logger.
func (n *Node) Log() *slog.Logger { return n.log }
