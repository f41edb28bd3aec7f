package node

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync/atomic"

	"coordd/server/internal/dashboard"
	"coordd/server/internal/httpd"
	"coordd/server/internal/metrics"
)

// httpPort is the state of http-addr.
type httpPort struct {
	server  *httpd.Server // nil if there is no HTTP port
	serving atomic.Bool   // Start has finished, so handlers may use the whole node
	metrics *metrics.Registry
}

// listenHTTP opens the HTTP port ahead of everything slow, so that probes get answers.
func (n *Node) listenHTTP() (err error) {
	s := n.settings
	if s.HTTPAddr == "" {
		return nil
	}
	cfg := httpd.Config{
		Addr: s.HTTPAddr, Hosts: slices.Clone(s.HTTPHosts), Auth: n.httpAuth(),
		Serving: n.checkServing, Ready: n.status.CheckReadable, Stoppable: n.status.CheckStoppable, Log: n.log,
	}
	for _, addr := range []string{s.HTTPAddr, s.Advertise, s.PeerAdvertise} {
		if host, _, _ := net.SplitHostPort(addr); host != "" {
			cfg.Hosts = append(cfg.Hosts, host)
		}
	}
	if s.HTTPTLS == "yes" {
		cfg.TLS = n.httpTLS
	}
	if n.http.server, err = httpd.Listen(n.running, cfg); err != nil {
		return fmt.Errorf("HTTP port: %w", err)
	}
	host, _, _ := net.SplitHostPort(s.HTTPAddr) // already validated
	n.live.Reflect("http-addr", net.JoinHostPort(host, strconv.Itoa(n.http.server.Port())))
	n.mountMetrics()
	n.tasks.Go(func() {
		if err := n.http.server.Serve(); err != nil {
			n.stop(fmt.Errorf("HTTP port: %w", err))
		}
	})
	return nil
}

// mountMetrics serves /metrics, at first only with those of the process.
func (n *Node) mountMetrics() {
	r, server := metrics.New(Version, n.log), n.http.server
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

// mountHTTP adds the handlers and metrics that need a started node.
func (n *Node) mountHTTP() {
	if n.http.server == nil {
		return
	}
	r, keys := n.http.metrics, metrics.NewKeyspace(n.status.KeyCounters)
	n.background(keys.Run)
	r.AddRaft(n.raft, n.topology.ActiveGroups)
	r.ObserveReplicas(n.raft)
	n.every(sampleInterval, func() { r.ObserveReplicas(n.raft) })
	r.AddCommands(n.observed)
	for _, collect := range []func(*metrics.Scrape){keys.Collect, n.status.Collect, n.collectClients, n.counters.Collect, n.collectMemory} {
		r.Add(collect)
	}
	if s := n.http.server; n.settings.Pprof == "yes" {
		s.Handle("/debug/pprof/", s.Require(httpd.Profiles(), "CONFIG", "SET", "pprof", "yes"))
	}
	n.http.server.Handle("/", dashboard.New(dashboard.Config{
		Sessions: n.handler.Inspector(), Table: n.table, Latency: n.observed.OverallLatency, PoolPrefix: n.settings.DNSPrefix,
	}))
	n.http.serving.Store(true)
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
	usesTLS := n.settings.HTTPTLS == "yes" || n.settings.PlainPort() == 0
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
