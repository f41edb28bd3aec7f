package server_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/short"
	"coordd/server"
)

func TestInvalidConfig(t *testing.T) {
	short.Keep(t)
	checkDescriptors(t)
	for want, cfg := range map[string]server.Config{
		`Config.Settings["gruops"]: unknown setting`: {Settings: map[string]string{"gruops": "2"}},
		`Config.Groups: "-1"`:                        {Groups: -1},
		"Config.Groups conflicts":                    {Groups: 2, Settings: map[string]string{"groups": "3"}},
		"Config.Listener conflicts":                  {Listener: listen(t, anyPort)},
		"Config.BootstrapExpect":                     {BootstrapExpect: 3},
		"Config.TLSConfig":                           {TLSConfig: &tls.Config{}},
		"Config.PeerTLSConfig":                       {PeerTLSConfig: &tls.Config{}},
		"Config.TLSConfig conflicts":                 {TLSConfig: loopbackTLS(), Settings: map[string]string{"tls-auth-clients": "yes"}},
		"cluster secret":                             {ClusterSecret: "short"},
	} {
		cfg.Dir, cfg.Addr = t.TempDir(), anyPort
		if _, err := server.Start(t.Context(), cfg); !errors.Is(err, server.ErrInvalidConfig) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want ErrInvalidConfig with %q", err, want)
		}
	}
}

func TestListenersAndLogger(t *testing.T) {
	short.Keep(t)
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	defer log.Close()
	clients, peers := listen(t, anyPort), listen(t, anyPort)
	srv := start(t, server.Config{Listener: clients, PeerListener: peers, Password: "pw", Logger: slog.New(slog.NewTextHandler(log, nil))})
	if srv.Addr() != clients.Addr().String() || srv.PeerAddr() != peers.Addr().String() {
		t.Errorf("addresses are %s and %s", srv.Addr(), srv.PeerAddr())
	}
	if dial(t, srv).DBSize(t.Context()).Err() == nil {
		t.Error("Dial bypasses the password")
	}
	db := connect(t, redis.Options{Addr: srv.Addr(), Password: "pw"})
	must(t, db.Eval(t.Context(), "redis.log(redis.LOG_NOTICE, 'hello') return 1", nil).Err())
	if got, err := os.ReadFile(log.Name()); !bytes.Contains(got, []byte("level=INFO msg=hello")) {
		t.Errorf("the log has %q, %v", got, err)
	}
}

func TestConfigFileSurvivesChdir(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	must(t, os.WriteFile("coordd.conf", nil, 0o600))
	db := dial(t, start(t, server.Config{Settings: map[string]string{"config": "coordd.conf"}}))
	t.Chdir(t.TempDir())
	must(t, db.ConfigSet(t.Context(), "timeout", "777").Err())
	must(t, db.ConfigRewrite(t.Context()).Err())
	if got, err := os.ReadFile(filepath.Join(dir, "coordd.conf")); !bytes.Contains(got, []byte("timeout 777")) {
		t.Errorf("the file has %q, %v", got, err)
	}
}

// loopbackTLS borrows the self-signed certificate of net/http/httptest.
func loopbackTLS() *tls.Config {
	https := httptest.NewTLSServer(nil)
	defer https.Close()
	roots := x509.NewCertPool()
	roots.AddCert(https.Certificate())
	return &tls.Config{Certificates: https.TLS.Certificates, RootCAs: roots}
}

func TestTLSConfigs(t *testing.T) {
	short.Skip(t)
	cfg := loopbackTLS()
	first := start(t, server.Config{TLSConfig: cfg, PeerTLSConfig: cfg})
	must(t, connect(t, redis.Options{Addr: first.Addr(), TLSConfig: cfg}).Set(t.Context(), "k", "v", 0).Err())
	if connect(t, redis.Options{Addr: first.Addr()}).Ping(t.Context()).Err() == nil {
		t.Error("the TLS port serves a plain client")
	}
	db := dial(t, first)
	if err := db.ConfigSet(t.Context(), "tls-auth-clients", "yes").Err(); err == nil || !strings.Contains(err.Error(), "embedding program") {
		t.Errorf("CONFIG SET tls-auth-clients: %v", err)
	}
	if got := db.ConfigGet(t.Context(), "tls-auth-clients").Val(); got["tls-auth-clients"] != "no" {
		t.Errorf("CONFIG GET: %v", got)
	}
	join := []string{first.PeerAddr()}
	second := start(t, server.Config{TLSConfig: cfg, PeerTLSConfig: cfg, Join: join})
	must(t, dial(t, second).Get(t.Context(), "k").Err())

	otherCA, rejecting := cfg.Clone(), cfg.Clone()
	otherCA.RootCAs = x509.NewCertPool()
	rejecting.VerifyConnection = func(tls.ConnectionState) error { return errors.New("wrong name") }
	for name, peerTLS := range map[string]*tls.Config{"no TLS": nil, "other CA": otherCA, "VerifyConnection": rejecting} {
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		if srv, err := server.Start(ctx, server.Config{Dir: t.TempDir(), Addr: anyPort, Join: join, PeerTLSConfig: peerTLS}); err == nil {
			srv.Kill()
			t.Errorf("%s: the node joined", name)
		}
		cancel()
	}
}
