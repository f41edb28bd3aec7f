package server_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server"
	"coordd/server/servertest"
)

// httpCall is a request whose zero fields take net/http's defaults.
type httpCall struct {
	method, url, host, body string
	tls                     *tls.Config
}

// do returns the status code and the body, or the error's text.
func (c httpCall) do() string {
	req, err := http.NewRequest(c.method, c.url, strings.NewReader(c.body))
	if err != nil {
		return err.Error()
	}
	req.Host = c.host
	res, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: c.tls}}).Do(req)
	if err != nil {
		return err.Error()
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%d %s", res.StatusCode, body)
}

func (c httpCall) expect(t *testing.T, prefix string) {
	t.Helper()
	if got := c.do(); !strings.HasPrefix(got, prefix) {
		t.Errorf("%+v: got %.200q, want %q", c, got, prefix)
	}
}

// awaitPage waits until a page has contained each of the texts.
func awaitPage(t *testing.T, srv *server.Server, path string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		testwait.Until(t, text+" in "+path, func() bool { return strings.Contains(httpCall{url: "http://" + srv.HTTPAddr() + path}.do(), text) })
	}
}

func runLine(db *redis.Client, line string) *redis.Cmd {
	var args []any
	for word := range strings.FieldsSeq(line) {
		args = append(args, word)
	}
	return db.Do(context.Background(), args...)
}

func TestHTTPAccess(t *testing.T) {
	short.Keep(t)
	srv := start(t, server.Config{HTTPAddr: anyPort, Password: "pw", Settings: map[string]string{"pprof": "yes", "metrics-auth": "yes", "http-hosts": "db.example"}})
	db := connect(t, redis.Options{Dialer: srv.Dial, Password: "pw"})
	for _, user := range []string{"app on >pw +@all -@admin", "none on >pw", "gone off >pw +@all"} {
		must(t, runLine(db, "ACL SETUSER "+user).Err())
	}
	for _, c := range []struct{ login, path, host, want string }{
		{"", "/livez", "coordd.svc", "200 ok"},
		{"", "/", "", "401 NOAUTH"},
		{"", "/metrics", "", "401 NOAUTH"},
		{"app:pw@", "/metrics", "coordd.svc:9379", "200 # HELP"},
		{"none:pw@", "/metrics", "", "403 NOPERM"},
		{"app:pw@", "/debug/pprof/heap", "", "403 NOPERM"},
		{":pw@", "/debug/pprof/goroutine?debug=1", "db.example:80", "200 goroutine profile"},
		{":pw@", "/debug/pprof/", "other.example", "403 the host name"},
		{":pw@", "/debug/pprof/cmdline", "", "404"},
		{":pw@", "/debug/pprof/profile?seconds=-1", "", "400"},
		{"default:no@", "/", "", "401 WRONGPASS"},
		{"gone:pw@", "/", "", "401 WRONGPASS"},
	} {
		httpCall{url: "http://" + c.login + srv.HTTPAddr() + c.path, host: c.host}.expect(t, c.want)
	}
	if log := fmt.Sprint(runLine(db, "ACL LOG 1").Val()); !strings.Contains(log, "username:gone") || !strings.Contains(log, "name=http") {
		t.Errorf("ACL LOG: %s", log)
	}
	httpCall{method: "POST", url: "http://" + srv.HTTPAddr() + "/livez"}.expect(t, "405")
	httpCall{body: "x", url: "http://" + srv.HTTPAddr() + "/livez"}.expect(t, "413")
	if _, pattern := http.DefaultServeMux.Handler(httptest.NewRequest("GET", "/debug/pprof/", nil)); pattern != "" {
		t.Error("importing the server publishes profiles on the default mux")
	}
}

func TestHTTPWithTLSConfig(t *testing.T) {
	cfg := loopbackTLS()
	srv := start(t, server.Config{HTTPAddr: anyPort, TLSConfig: cfg, Settings: map[string]string{"http-tls": "yes"}})
	httpCall{url: "https://" + srv.HTTPAddr() + "/livez", tls: cfg}.expect(t, "200")
	httpCall{url: "https://" + srv.HTTPAddr() + "/debug/pprof/heap", tls: cfg}.expect(t, "404")

	cfg = cfg.Clone()
	cfg.ClientAuth = tls.RequireAndVerifyClientCert
	srv = start(t, server.Config{HTTPAddr: anyPort, TLSConfig: cfg})
	httpCall{url: "http://" + srv.HTTPAddr() + "/"}.expect(t, "403 DENIED a client certificate")
}

func TestHTTPInvalidSettings(t *testing.T) {
	short.Skip(t)
	for name, value := range map[string]string{"http-addr": "9379", "http-hosts": "http://db", "http-tls": "yes", "pprof": "yes"} {
		srv, err := server.Start(t.Context(), server.Config{Dir: t.TempDir(), Addr: anyPort, Settings: map[string]string{name: value}})
		if err == nil {
			srv.Kill()
		}
		if !errors.Is(err, server.ErrInvalidConfig) || !strings.Contains(err.Error(), name) {
			t.Errorf("%s %s: %v", name, value, err)
		}
	}
}

func TestHTTPPortInUse(t *testing.T) {
	short.Skip(t)
	cfg := server.Config{Dir: t.TempDir(), Addr: anyPort, HTTPAddr: listen(t, anyPort).Addr().String(), Logger: slog.New(slog.DiscardHandler)}
	if _, err := server.Start(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), "HTTP port") {
		t.Errorf("got %v", err)
	}
}

func TestHTTPReadinessNeedsAQuorum(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := servertest.StartCluster(t, 2, servertest.WithSetting("http-addr", anyPort), servertest.WithSetting("reads", "stale"))
	srv := c.Nodes[0].Server()
	awaitPage(t, srv, "/readyz", "200 ok")
	c.Nodes[1].Kill()
	httpCall{url: "http://" + srv.HTTPAddr() + "/readyz"}.expect(t, "503 not ready: group 0")
	awaitPage(t, srv, "/metrics", `coordd_raft_has_leader{group="1"} 0`, `coordd_keys{group="1"} 0`)
	awaitPage(t, srv, "/readyz", "group 1 has no leader")
	awaitPage(t, srv, "/livez", "200 ok")
}
