package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"coordd/server/internal/logging"
	"coordd/server/internal/settings"
)

// Config configures an embedded node. The zero value is a single-node cluster with the
// defaults of the coordd command. Environment variables are ignored.
type Config struct {
	// Dir is the data directory, created if missing. Default: ./coordd-data.
	Dir string
	// Ephemeral is for tests. The node keeps everything in memory, ignores Dir and accepts
	// DEBUG FAST-FORWARD. It cannot be in a cluster with durable nodes.
	Ephemeral bool
	// Addr is the HOST:PORT to serve clients on. Port 0 picks a free port.
	// Default: 127.0.0.1:6379.
	Addr string
	// NoClientPort admits only in-process clients; see [Server.Dial]. An ephemeral node without
	// PeerAddr and Join then opens no peer port either, and works under testing/synctest.
	NoClientPort bool
	// PeerAddr is the HOST:PORT to serve other nodes on. Port 0 picks a free port and
	// prefers the same one after a restart. Default: the client port plus 10000, or
	// port 0 if Addr has port 0 or Listener or NoClientPort is set.
	PeerAddr string
	// Advertise and PeerAdvertise are the addresses that clients and peers are told to
	// dial. They are required with a wildcard host, except on a single node.
	// Port 0 stands for the picked port.
	Advertise, PeerAdvertise string
	// HTTPAddr is the HOST:PORT to serve the dashboard, metrics and probes on. Port 0 picks
	// a free port. With the setting http-tls it uses TLSConfig, if set. Default: none.
	HTTPAddr string
	// DNSAddr is the HOST:PORT to answer DNS queries for pools on, over UDP and TCP. Port 0
	// picks a free port. Default: none.
	DNSAddr string

	// BootstrapExpect is the number of nodes that form a new cluster together. Leave it
	// 0 for a single node, or to join an existing cluster.
	BootstrapExpect int
	// Join lists peer addresses of the cluster. It may include this node's own.
	Join []string
	// Groups is the number of Raft groups that a new cluster shards keys over. Default: 1.
	Groups int
	// Replicas is the number of nodes that hold each group, unless the cluster already has
	// a value. Default: every node.
	Replicas int
	// Zone is this node's failure domain. A group's replicas are spread over zones.
	Zone string

	// Password is the password of the default user (requirepass).
	Password string
	// ClusterSecret authenticates and encrypts peer connections. A peer port that is not
	// on loopback needs it, or peer TLS.
	ClusterSecret string

	// Settings holds any setting of "coordd help serve", by flag name and with its
	// command-line meaning: {"request-timeout": "2s"}. Fields and Settings override a
	// file named by "config". Giving a setting both as a field and here is an error.
	Settings map[string]string

	// Listener and PeerListener replace Addr and PeerAddr, and must have HOST:PORT
	// addresses. The server closes them, even if Start fails.
	Listener, PeerListener net.Listener
	// ClusterListener replaces the cluster-port setting, which Redis Cluster clients need
	// if there are several groups. It must be on the same host as the client port, and is
	// closed like Listener.
	ClusterListener net.Listener
	// SentinelListener replaces the sentinel-port setting, for Sentinel clients that check the
	// kind of server. The rules of ClusterListener apply.
	SentinelListener net.Listener
	// TLSConfig makes the client port serve TLS only. If the tls-port setting is given,
	// it applies to that port instead and the client port stays plain. It replaces the
	// settings tls-auth-clients and tls-protocols.
	TLSConfig *tls.Config
	// PeerTLSConfig enables mutual TLS 1.3 between nodes, like tls-cluster. It needs RootCAs,
	// and Certificates or GetCertificate. Any server certificate signed by RootCAs is
	// accepted, whatever its name, unless VerifyPeerCertificate or VerifyConnection
	// rejects it. Other fields are ignored.
	PeerTLSConfig *tls.Config

	// Logger receives the log, at the levels it enables unless log-level is set.
	// Default: warnings and errors go to slog.Default(), or as logfile and log-format say.
	Logger *slog.Logger
}

// values merges the fields, Settings and the config file.
func (c *Config) values() (settings.Values, error) {
	values := settings.Values{}
	for name, text := range c.Settings {
		values[name] = settings.Value{Text: text, From: fmt.Sprintf("Config.Settings[%q]", name)}
	}
	for _, f := range []struct{ field, name, text string }{
		{"Dir", "dir", c.Dir},
		{"Ephemeral", "ephemeral", yesIf(c.Ephemeral)},
		{"Addr", "addr", c.Addr},
		{"Listener", "addr", addrOf(c.Listener)},
		{"PeerAddr", "peer-addr", c.PeerAddr},
		{"PeerListener", "peer-addr", addrOf(c.PeerListener)},
		{"ClusterListener", "cluster-port", cmp.Or(portOf(c.ClusterListener), addrOf(c.ClusterListener))},
		{"SentinelListener", "sentinel-port", cmp.Or(portOf(c.SentinelListener), addrOf(c.SentinelListener))},
		{"Advertise", "advertise", c.Advertise},
		{"PeerAdvertise", "peer-advertise", c.PeerAdvertise},
		{"HTTPAddr", "http-addr", c.HTTPAddr},
		{"DNSAddr", "dns-addr", c.DNSAddr},
		{"BootstrapExpect", "bootstrap-expect", nonZero(c.BootstrapExpect)},
		{"Join", "join", strings.Join(c.Join, ",")},
		{"Groups", "groups", nonZero(c.Groups)},
		{"Replicas", "replicas", nonZero(c.Replicas)},
		{"Zone", "zone", c.Zone},
		{"Password", "requirepass", c.Password},
		{"ClusterSecret", "cluster-secret", c.ClusterSecret},
		{"PeerTLSConfig", "tls-cluster", yesIf(c.PeerTLSConfig != nil)},
	} {
		if f.text == "" {
			continue
		}
		if other, ok := values[f.name]; ok {
			return nil, settings.Invalidf("Config.%s conflicts with %s: set only one", f.field, other.From)
		}
		values[f.name] = settings.Value{Text: f.text, From: "Config." + f.field}
	}
	if other := cmp.Or(values["bind"].From, values["port"].From); other != "" && (c.Addr != "" || c.Listener != nil) {
		return nil, settings.Invalidf("%s conflicts with %s: set only one", values["addr"].From, other)
	}
	values, err := values.WithConfigFile()
	if err != nil {
		return nil, err
	}
	if c.NoClientPort {
		if err := values.DisableClientPort("Config.NoClientPort"); err != nil {
			return nil, err
		}
	}
	delete(values, "daemonize") // the process belongs to the embedding program
	delete(values, "pidfile")
	return values, makePathsAbsolute(values)
}

// makePathsAbsolute resolves the files that a running node uses, because the program may
// change its working directory.
func makePathsAbsolute(values settings.Values) error {
	for _, name := range []string{"config", "aclfile", "backup-dir", "tls-cert-file", "tls-key-file", "tls-ca-cert-file", "tls-ca-cert-dir"} {
		v := values[name]
		if v.Text == "" {
			continue
		}
		var err error
		if v.Text, err = filepath.Abs(v.Text); err != nil {
			return err
		}
		values[name] = v
	}
	return nil
}

func addrOf(ln net.Listener) string {
	if ln == nil {
		return ""
	}
	return ln.Addr().String()
}

func yesIf(set bool) string {
	if set {
		return "yes"
	}
	return ""
}

func nonZero(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

// defaultLogLevel sets log-level, unless it is given, to the level of Logger.
func (c *Config) defaultLogLevel(ctx context.Context, values settings.Values) {
	lowest := slog.LevelWarn
	for _, level := range []slog.Level{slog.LevelInfo, slog.LevelDebug} {
		if c.Logger != nil && c.Logger.Enabled(ctx, level) {
			lowest = level
		}
	}
	values["log-level"] = cmp.Or(values["log-level"], settings.Value{Text: strings.ToLower(lowest.String())})
}

// logHandler returns where the log goes.
func (c *Config) logHandler(s *settings.Settings) (slog.Handler, error) {
	if c.Logger == nil && (s.LogFile != "" || s.LogFormat == "json") {
		return logging.NewHandler(s, os.Stderr)
	}
	return cmp.Or(c.Logger, slog.Default()).Handler(), nil
}

// applyClientTLS turns the client port into the TLS port, unless tls-port names another.
func (c *Config) applyClientTLS(values settings.Values) error {
	t := c.TLSConfig
	if t == nil || c.NoClientPort {
		return nil
	}
	if len(t.Certificates) == 0 && t.GetCertificate == nil && t.GetConfigForClient == nil {
		return settings.Invalidf("Config.TLSConfig has no certificate")
	}
	for _, name := range settings.ClientTLSPolicy() {
		if v, set := values[name]; set {
			return settings.Invalidf("Config.TLSConfig conflicts with %s: use the fields of the tls.Config instead of %s", v.From, name)
		}
	}
	values["tls-auth-clients"] = settings.Value{Text: authClientsSetting(t.ClientAuth), From: "Config.TLSConfig"}
	if port, err := strconv.Atoi(cmp.Or(values["tls-port"].Text, "0")); port != 0 || err != nil {
		return nil
	}
	addr := values["addr"]
	host, port, err := net.SplitHostPort(cmp.Or(addr.Text, settings.DefaultAddr))
	if err != nil {
		return settings.Invalidf("%s: %w", addr.From, err)
	}
	values["addr"] = settings.Value{Text: net.JoinHostPort(host, "0"), From: addr.From}
	values["tls-port"] = settings.Value{Text: port, From: addr.From}
	if _, announced, err := net.SplitHostPort(values["advertise"].Text); err == nil {
		values["cluster-announce-tls-port"] = cmp.Or(values["cluster-announce-tls-port"], settings.Value{Text: announced})
	}
	return nil
}

// authClientsSetting returns the value of tls-auth-clients that CONFIG GET reports.
func authClientsSetting(auth tls.ClientAuthType) string {
	switch auth {
	case tls.NoClientCert:
		return "no"
	case tls.RequireAnyClientCert, tls.RequireAndVerifyClientCert:
		return "yes"
	}
	return "optional"
}
