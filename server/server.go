// Package server embeds a coordd node in a Go program. It is meant for users, as are packages
// servertest and client.
//
// An embedded node is the same server as the coordd command, with the same data format and
// peer protocol, so it can form a cluster with standalone nodes. A process can run several.
// See docs/guides/EMBEDDING.md for a guide, and package servertest for tests.
//
// # Sharing the process
//
// The package never exits, re-executes the program, handles signals, reads COORDD_* environment
// variables, writes to standard output or tunes the Go runtime. Importing it starts no goroutine,
// keeps the settings of the standard logger, and registers nothing with http.DefaultServeMux,
// expvar, flag or Prometheus. It does not link go-redis.
//
// # Ports
//
// Port 0 in an address field of [Config] picks a free port, which [Server.Addr], [Server.HTTPAddr]
// and [Server.DNSAddr] report. In Config.Settings and in config files, port 0 keeps its
// command-line meaning: it disables the plain port.
//
// The settings tls-auth-clients and tls-protocols are refused together with Config.TLSConfig,
// whose fields replace them.
//
// If only some nodes of a cluster have a client port, Sentinel and Cluster clients see only
// those. When the leader has none, one of them is named as the master in its place.
package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strconv"

	"coordd/internal/textfile"
	"coordd/internal/wait"
	"coordd/server/internal/listen"
	"coordd/server/internal/logging"
	"coordd/server/internal/node"
	"coordd/server/internal/settings"
	"coordd/server/internal/shards"
	"coordd/server/internal/testmode"
)

var (
	// ErrInvalidConfig matches the errors that Start returns for a mistake in the Config.
	ErrInvalidConfig = settings.ErrInvalid
	// ErrShutdown is returned by Err after a client sent SHUTDOWN.
	ErrShutdown = node.ErrShutdown
	// ErrRemoved is returned by Err after CLUSTER FORGET or remove-dead-after removed the node,
	// or if it was started again after it had left.
	ErrRemoved = node.ErrRemoved
)

// Server is a running node. It is safe for concurrent use.
type Server struct {
	node     *node.Node
	settings settings.Settings
	listener *listen.Merged

	stop     context.CancelFunc
	done     chan struct{} // closed once err is set
	err      error
	released chan struct{} // closed once closeErr is set
	closeErr error
}

// Start starts a node and returns when it serves clients. ctx bounds only the start;
// the node runs until Close.
//
// On an empty directory Start waits until the node has bootstrapped or joined a cluster,
// so the nodes of a new cluster must be started concurrently. It does not wait for an
// election: commands do, for up to request-timeout. See also [Server.WaitReady].
func Start(ctx context.Context, cfg Config) (*Server, error) {
	s := &Server{done: make(chan struct{}), released: make(chan struct{})}
	if err := s.start(ctx, &cfg); err != nil {
		cfg.closeListeners()
		return nil, fmt.Errorf("coordd: %w", err)
	}
	ctx, s.stop = context.WithCancel(context.Background())
	go s.run(ctx)
	return s, nil
}

func (s *Server) start(ctx context.Context, cfg *Config) error {
	values, err := cfg.values()
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	newPeerPort, err := cfg.pickPorts(values)
	if err != nil {
		return err
	}
	if err = cfg.applyClientTLS(values); err != nil {
		return err
	}
	cfg.defaultLogLevel(ctx, values)
	opts := node.Options{
		Listener: cfg.Listener, PeerListener: cfg.PeerListener, ClusterListener: cfg.ClusterListener, SentinelListener: cfg.SentinelListener,
		ClientTLS: cfg.TLSConfig, PeerTLS: cfg.PeerTLSConfig, Harness: testmode.HarnessOf(ctx),
		WrapListener: func(ln net.Listener) net.Listener {
			s.listener = listen.Merge(ln)
			return s.listener
		},
	}
	if s.settings, err = values.Parse(settings.ExternalTLS{Clients: opts.ClientTLS != nil, Peers: opts.PeerTLS != nil}); err != nil {
		return err
	}
	if s.settings.Dir == "" {
		return settings.Invalidf("%s is empty", values["dir"].From)
	}
	if s.settings.Dir, err = filepath.Abs(s.settings.Dir); err != nil { // the program may change directory
		return err
	}
	if s.settings.PlainPort() == 0 {
		opts.Listener, opts.TLSListener = nil, cfg.Listener
	}
	if s.settings.NoPorts() {
		opts.PeerListener = listen.Merge()
	}
	handler, err := cfg.logHandler(&s.settings)
	if err != nil {
		return err
	}
	opts.Log = logging.NewQueue(handler)
	if s.node, err = node.New(s.settings, opts); err != nil {
		return err
	}
	s.settings.Warn(s.node.Log(), values, nil)
	if err = s.node.Start(ctx); err != nil {
		return err
	}
	if newPeerPort != "" && s.settings.Durable() {
		if err := textfile.Replace(filepath.Join(s.settings.Dir, peerPortFile), newPeerPort); err != nil {
			s.node.Log().Warn("cannot record the peer port, the next start will pick another", "error", err)
		}
	}
	return nil
}

// run shuts the node down when ctx ends or the node stops by itself. It reports the
// reason first, because closing files can hang on a failed disk.
func (s *Server) run(ctx context.Context) {
	s.err = s.node.AwaitStop(ctx)
	close(s.done)
	s.closeErr = s.node.Close()
	s.node.Wait()
	if fatal := s.node.FatalError(); !errors.Is(s.err, fatal) { // it happened while closing
		s.closeErr = errors.Join(fatal, s.closeErr)
	}
	close(s.released)
}

// Addr returns the advertised HOST:PORT for clients, or "" with NoClientPort.
func (s *Server) Addr() string {
	if s.settings.NoClientPort() {
		return ""
	}
	return s.settings.Advertise
}

// ClusterAddr returns the HOST:PORT advertised to Redis Cluster clients: that of the
// cluster port, or Addr if there is none.
func (s *Server) ClusterAddr() string {
	port, _ := s.settings.AdvertisedClusterPorts()
	return s.addrWithPort(port)
}

// SentinelAddr returns the HOST:PORT for Sentinel clients: that of the Sentinel port, or Addr
// if there is none.
func (s *Server) SentinelAddr() string {
	port, _ := s.settings.AdvertisedSentinelPorts()
	return s.addrWithPort(port)
}

// addrWithPort returns Addr with another port, unless that is 0.
func (s *Server) addrWithPort(port int) string {
	if port == 0 {
		return s.Addr()
	}
	host, _, _ := net.SplitHostPort(s.Addr()) // already validated
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// PeerAddr returns the advertised HOST:PORT for other nodes' Join lists, or "" if there is no peer port.
func (s *Server) PeerAddr() string {
	if s.settings.NoPorts() {
		return ""
	}
	return s.settings.PeerAdvertise
}

// HTTPAddr returns the HOST:PORT of the dashboard, metrics and probes, or "" if they are off.
func (s *Server) HTTPAddr() string { return s.node.HTTPAddr() }

// DNSAddr returns the HOST:PORT that answers DNS queries, or "" if there is none.
func (s *Server) DNSAddr() string { return s.node.DNSAddr() }

// ID returns the node ID, as in CLUSTER MYID.
func (s *Server) ID() string { return s.node.Raft().ID() }

// IsLeader reports whether this node believes that it is the Raft leader of the first data
// group. It gives no mutual exclusion: elect an application leader with client.Election.
func (s *Server) IsLeader() bool {
	first := s.node.Raft().Group(shards.First)
	return !s.stopped() && first != nil && first.Leads()
}

// WaitReady waits until every Raft group in use has a leader, this node has caught up with it,
// and the replicas that are assigned to this node have arrived.
func (s *Server) WaitReady(ctx context.Context) error {
	if group, err := s.node.WaitReady(ctx); err != nil {
		return fmt.Errorf("coordd: waiting for group %d: %w", group, cmp.Or(s.Err(), ctx.Err(), err))
	}
	return nil
}

// Dial connects to this node in process, without TCP or TLS. Passwords and ACLs apply.
// It ignores network and addr, which make it fit the Dialer option of Redis clients.
func (s *Server) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if s.settings.NoPorts() {
		return s.listener.DialMemory(ctx)
	}
	return s.listener.Dial(ctx)
}

// Done is closed when the node stops, for any reason. A stopped node never resumes.
// Call Close before reusing its directory or ports.
func (s *Server) Done() <-chan struct{} { return s.done }

// Err returns why the node stopped by itself: ErrShutdown, ErrRemoved, or a fatal error
// such as a failed disk write. It is nil while the node runs and if the caller stopped it.
func (s *Server) Err() error {
	if !s.stopped() {
		return nil
	}
	return s.err
}

func (s *Server) stopped() bool { return wait.IsClosed(s.done) }

// Close is a graceful shutdown. It answers the running commands for up to 2 seconds, disconnects
// clients, hands over leadership, and releases the node's ports, files and goroutines. The node
// remains a cluster member, unless leave-on-shutdown is set. Close then waits until the cluster can
// do without the node; a voter waits even through an outage. To bound that wait, call Leave or Kill, instead
// of Close or beside it. After an error the cluster still needs the directory. Close may be called more than once.
func (s *Server) Close() error {
	s.stop()
	<-s.released
	return s.closeErr
}

// Leave is Close, but also hands over the node's replicas and removes it from the cluster for good.
// ctx bounds the removal, which waits for a quorum that can do without this node. The last node
// cannot leave. The node stops even after an error; the cluster may then still need its directory.
func (s *Server) Leave(ctx context.Context) error {
	err := s.node.Leave(ctx)
	if err != nil {
		err = fmt.Errorf("coordd: leaving the cluster: %w", errors.Join(err, ctx.Err()))
	}
	return errors.Join(err, s.Close())
}

// Kill is Close without the last replies, the leadership handover and the final snapshot.
// To clients and other nodes it looks like a crash.
func (s *Server) Kill() error {
	s.node.Abort()
	return s.Close()
}
