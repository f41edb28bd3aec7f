package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"

	"coordd/internal/wait"
	"coordd/server/internal/dashboard"
	"coordd/server/internal/httpd"
	"coordd/server/internal/metrics"
)

// httpPort is the state of http-addr and Handler.
type httpPort struct {
	server  *httpd.Server // routes if there is an HTTP port, or else nil
	routes  *httpd.Server
	wanted  wait.Signal   // Handler has been called
	mounted chan struct{} // closed when routes is complete
	serving atomic.Bool   // Start has finished, so handlers may use the whole node
	metrics *metrics.Registry
}

// listenHTTP opens the HTTP port ahead of everything slow, so that probes get answers.
func (n *Node) listenHTTP() error {
	s := n.settings
	if s.HTTPAddr == "" {
		return nil
	}
	n.buildRoutes()
	if err := n.http.routes.Listen(n.running); err != nil {
		return fmt.Errorf("HTTP port: %w", err)
	}
	n.http.server = n.http.routes
	host, _, _ := net.SplitHostPort(s.HTTPAddr) // already validated
	n.live.Reflect("http-addr", net.JoinHostPort(host, strconv.Itoa(n.http.server.Port())))
	n.tasks.Go(func() {
		if err := n.http.server.Serve(); err != nil {
			n.stop(fmt.Errorf("HTTP port: %w", err))
		}
	})
	return nil
}

// buildRoutes creates the routes that need no started node.
func (n *Node) buildRoutes() {
	s := &n.settings
	cfg := httpd.Config{
		Addr: s.HTTPAddr, Hosts: slices.Clone(s.HTTPHosts), Auth: n.httpAuth(),
		Serving: n.checkServing, Ready: n.checkReady, Stoppable: n.status.CheckStoppable, Log: n.log,
	}
	for _, addr := range []string{s.HTTPAddr, s.Advertise, s.PeerAdvertise} {
		if host, _, _ := net.SplitHostPort(addr); host != "" {
			cfg.Hosts = append(cfg.Hosts, host)
		}
	}
	if s.HTTPTLS == "yes" {
		cfg.TLS = n.httpTLS
	}
	n.http.routes = httpd.New(cfg)
	n.mountMetrics()
}

// mountMetrics serves /metrics, at first only with those of the process.
func (n *Node) mountMetrics() {
	r, server := metrics.New(Version, n.log), n.http.routes
	n.http.metrics = r
	r.Add(func(s *metrics.Scrape) {
		s.Flag("serving", "Whether the node has started and accepts clients.", n.checkServing() == nil)
	})
	if n.settings.MetricsAuth == "yes" {
		server.HandlePublic("/metrics", server.Authenticated(server.Require(r, "INFO")))
	} else {
		server.HandlePublic("/metrics", r)
	}
}

// mountHTTP completes the routes of a started node. Without an HTTP port that waits for Handler,
// so that a node does not pay for metrics that nobody can read.
func (n *Node) mountHTTP() {
	n.http.wanted, n.http.mounted = wait.NewSignal(), make(chan struct{})
	if n.http.server != nil {
		n.completeRoutes()
		return
	}
	n.tasks.Go(func() {
		select {
		case <-n.running.Done():
		case <-n.http.wanted:
			n.buildRoutes()
			n.completeRoutes()
		}
	})
}

// Handler returns the routes of a started node for another HTTP server.
func (n *Node) Handler() http.Handler {
	n.http.wanted.Notify()
	select {
	case <-n.running.Done():
	case <-n.http.mounted:
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n.running.Err() != nil {
			http.Error(w, "the coordd node has stopped", http.StatusServiceUnavailable)
			return
		}
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer context.AfterFunc(n.running, cancel)()
		n.http.routes.ServeMounted(w, r.WithContext(ctx))
	})
}

// completeRoutes adds the handlers and metrics that need a started node.
func (n *Node) completeRoutes() {
	queues := n.status.QueueCounter(func() string { return n.live.Get("metrics-queues") })
	pools := n.status.PoolCounter(func() string { return n.live.Get("metrics-pools") })
	r, keys := n.http.metrics, metrics.NewKeyspace(n.status.KeyCounters, queues, pools)
	n.background(keys.Run)
	r.AddRaft(n.raft, n.topology.ActiveGroups)
	r.ObserveReplicas(n.raft)
	n.every(sampleInterval, func() { r.ObserveReplicas(n.raft) })
	r.AddCommands(n.observed)
	for _, collect := range []func(*metrics.Scrape){keys.Collect, n.status.Collect, n.collectClients, n.counters.Collect, n.collectMemory} {
		r.Add(collect)
	}
	if s := n.http.routes; n.settings.Pprof == "yes" {
		s.Handle("/debug/pprof/", s.Require(httpd.Profiles(), "CONFIG", "SET", "pprof", "yes"))
	}
	n.http.routes.Handle("/", dashboard.New(dashboard.Config{
		Sessions: n.handler.Inspector(), Cluster: n.raft.Cluster, Table: n.table, Latency: n.observed.OverallLatency,
		PoolPrefix: n.settings.DNSPrefix, DNS: n.dns,
	}))
	n.http.serving.Store(true)
	close(n.http.mounted)
}

func (n *Node) checkServing() error {
	switch {
	case n.running.Err() != nil, n.http.serving.Load() && n.wire.Draining():
		return errors.New("shutting down")
	case !n.http.serving.Load():
		return errors.New("starting: loading data, or waiting for name resolution or for peers to bootstrap or join a cluster")
	}
	return nil
}

func (n *Node) httpAuth() httpd.Auth {
	// Plain HTTP must not bypass the certificates that a TLS-only node asks of all clients.
	usesTLS := n.settings.HTTPTLS == "yes" || n.settings.PlainPort() == 0 && n.settings.TLSPort > 0
	return httpd.Auth{
		Users: n.users, Protected: n.protected,
		RequireCert: func() bool { return usesTLS && n.live.Get("tls-auth-clients") == "yes" },
	}
}

// httpTLS leaves it to httpAuth to demand a client certificate, because probes have none.
// An embedding program's configuration is used as it is.
func (n *Node) httpTLS() *tls.Config {
	cfg := n.clientTLS()
	if n.opts.ClientTLS == nil && cfg.ClientAuth == tls.RequireAndVerifyClientCert {
		cfg = cfg.Clone()
		cfg.ClientAuth = tls.VerifyClientCertIfGiven
	}
	return cfg
}

// HTTPAddr returns a HOST:PORT that reaches the HTTP port, or "" if there is none.
func (n *Node) HTTPAddr() string {
	if n.http.server == nil {
		return ""
	}
	return n.reachable(n.settings.HTTPAddr, n.http.server.Port())
}

// reachable returns the host of a listen address, or the advertised one for a wildcard, with a port.
func (n *Node) reachable(addr string, port int) string {
	host, _, _ := net.SplitHostPort(addr) // already validated
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host, _, _ = net.SplitHostPort(n.settings.Advertise)
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}
