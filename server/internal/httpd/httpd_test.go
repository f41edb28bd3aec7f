package httpd

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestHostAllowed(t *testing.T) {
	for host, want := range map[string]bool{
		"192.0.2.1": true, "::1": true, "LOCALHOST.": true, "db.example": true, "a.b.svc": true,
		"": false, "xdb.example": false, "db.example.other": false, "svc": false, "asvc": false, "127.0.0.1.example": false,
	} {
		if got := hostAllowed(host, []string{"DB.example", "*.svc"}); got != want || !hostAllowed(host, []string{"*"}) {
			t.Errorf("%q: got %v, want %v, and * must match", host, got, want)
		}
	}
}

func TestProtectedModeRefusesRemoteClients(t *testing.T) {
	yes := func() bool { return true }
	for remote, want := range map[string]error{"192.0.2.1:1": errProtected, "": errProtected, "127.0.0.1:1": errNoCert, "[::1]:1": errNoCert} {
		r := httptest.NewRequest(http.MethodGet, "https://localhost/", nil)
		r.RemoteAddr = remote
		if _, err := (Auth{Protected: yes, RequireCert: yes}).Login(r); err != want {
			t.Errorf("%q: got %v, want %v", remote, err, want)
		}
	}
}

type closeRecorder struct {
	net.Conn
	closed bool
}

func (c *closeRecorder) Close() error { c.closed = true; return nil }

func TestOldestIdleConnectionMakesWay(t *testing.T) {
	var l connLimiter
	conns := make([]closeRecorder, MaxConns+1)
	for i := range conns {
		l.track(&conns[i], http.StateNew)
		l.track(&conns[0], http.StateActive)
	}
	for i, c := range conns {
		if c.closed != (i == 1) {
			t.Errorf("connection %d: closed is %v", i, c.closed)
		}
	}
}
