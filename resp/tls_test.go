package resp

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"math/big"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"coordd/internal/testing/testwait"
)

// selfSigned is a certificate that is good for nothing but these tests.
func selfSigned(t testing.TB) tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), DNSNames: []string{"localhost"}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// servingTLS is serving on a plain listener and one that speaks TLS, whose
// address is returned.
func servingTLS(t testing.TB, limits Limits, log *slog.Logger, serve func(*Conn, []Command)) (s *Server, p *player, addr string) {
	t.Helper()
	config := &tls.Config{Certificates: []tls.Certificate{selfSigned(t)}}
	secure := listen(t)
	p = &player{serve: serve}
	ln := WithTLS(listen(t), secure, 1000, func() *tls.Config { return config }, log)
	return start(t, ln, limits, p), p, secure.Addr().String()
}

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

func dialTLS(t testing.TB, addr string) *Client {
	t.Helper()
	d := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}}
	nc, err := d.DialContext(t.Context(), "tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	c := NewClient(nc)
	c.Timeout = patience
	t.Cleanup(func() { c.Close() })
	return c
}

// Encrypted and plain connections are served side by side, by one Server.
func TestTLSAndPlainSideBySide(t *testing.T) {
	s, p, addr := servingTLS(t, Limits{}, quiet(), authenticated)
	ask(t, connect(t, s), "ECHO", "plain") // and is the first that is served
	secure := dialTLS(t, addr)
	ask(t, secure, "ECHO", "secret")
	for i, encrypted := range []bool{false, true} {
		if c := p.opened()[i]; c.Encrypted() != encrypted {
			t.Errorf("connection %d: encrypted is %v", i, !encrypted)
		}
	}
	ask(t, secure, "ECHO", strings.Repeat("x", 3<<20))
	for i := range 5000 {
		if err := secure.Send("ECHO", fmt.Sprint(i)); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 5000 {
		r, err := secure.Receive()
		if err != nil || r.Elems[1].Str != fmt.Sprint(i) {
			t.Fatalf("reply %d: %+v, %v", i, r, err)
		}
	}
}

// Who does not speak TLS where it is spoken ends its own connection and is no
// client.
func TestPlainSpeechWhereTLSIsSpoken(t *testing.T) {
	var log syncBuffer
	s, p, addr := servingTLS(t, Limits{}, slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug})), authenticated)
	other := dialTLS(t, addr)
	ask(t, other, "ECHO", "before")
	for _, text := range []string{"PING\r\n", "*1\r\n$4\r\nPING\r\n", strings.Repeat("\xff", 1<<16)} {
		nc, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		c := NewClient(nc)
		c.Timeout = patience
		defer c.Close()
		_ = c.Write([]byte(text)) // it may be ended meanwhile
		_ = c.Flush()
		if r, err := c.Receive(); err == nil {
			t.Errorf("%.20q was answered with %+v", text, r)
		}
	}
	ask(t, other, "ECHO", "after")
	if n := len(p.opened()); n != 1 || s.Stats().Total != 1 {
		t.Errorf("%d sessions, %d clients", n, s.Stats().Total)
	}
	testwait.Until(t, "the failure to be logged", func() bool { return strings.Contains(log.String(), "TLS handshake failed") })
}

// However many connections say nothing, whoever speaks gets in; the oldest of
// the others has to go.
func TestSilentConnectionsKeepNobodyOut(t *testing.T) {
	s, _, addr := servingTLS(t, Limits{MaxClients: 5}, quiet(), authenticated)
	var silent []net.Conn
	for range maxUnproven + 10 {
		nc, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		silent = append(silent, nc)
	}
	ask(t, dialTLS(t, addr), "ECHO", "x")
	if err := silent[0].SetReadDeadline(time.Now().Add(tlsWithin / 2)); err != nil { // before it would have to go for its silence
		t.Fatal(err)
	}
	if _, err := silent[0].Read(make([]byte, 1)); err == nil || isTimeout(err) {
		t.Errorf("the oldest of the silent ones: %v", err)
	}
	if n := s.Stats().Connections; n != 1 {
		t.Errorf("%d clients", n)
	}
}

func isTimeout(err error) bool {
	ne, ok := err.(net.Error)
	return ok && ne.Timeout()
}

func TestMaxClientsOverTLS(t *testing.T) {
	_, _, addr := servingTLS(t, Limits{MaxClients: 1}, quiet(), authenticated)
	ask(t, dialTLS(t, addr), "ECHO", "x")
	if got := hears(t, dialTLS(t, addr)); got != "-ERR max number of clients reached\r\n" {
		t.Errorf("one too many was told %q", got)
	}
}

// An encrypted client that goes while it is being served is noticed, and what
// it had sent ahead is not lost while it is there.
func TestGoneOverTLS(t *testing.T) {
	var gone atomic.Bool
	waiting := make(chan struct{})
	_, _, addr := servingTLS(t, Limits{}, quiet(), func(c *Conn, cmds []Command) {
		if cmds[0].Args[0] != "WAIT" {
			authenticated(c, cmds)
			return
		}
		end := c.Gone()
		waiting <- struct{}{}
		select {
		case <-end:
			gone.Store(true)
		case <-waiting:
			c.Write(OK.Append(nil, RESP2))
		case <-time.After(patience):
		}
	})
	c := dialTLS(t, addr)
	say(t, c, "WAIT\r\n")
	<-waiting
	say(t, c, "ECHO ahead\r\n")
	waiting <- struct{}{}
	if r, err := c.Receive(); err != nil || r.Str != "OK" {
		t.Fatalf("the reply: %+v, %v", r, err)
	}
	if r, err := c.Receive(); err != nil || r.Elems[1].Str != "ahead" {
		t.Fatalf("what was sent ahead: %+v, %v", r, err)
	}
	say(t, c, "WAIT\r\n")
	<-waiting
	c.Close()
	testwait.Until(t, "the end to be noticed", gone.Load)
}

// A client that reads nothing cannot hold up who ends its connection, though TLS
// would say goodbye.
func TestKillOverTLSDoesNotWait(t *testing.T) {
	s, p, addr := servingTLS(t, Limits{}, quiet(), func(c *Conn, cmds []Command) {
		c.Write(make([]byte, 8<<20))
	})
	c := dialTLS(t, addr)
	say(t, c, "FLOOD\r\n")
	testwait.Until(t, "the flood to stand", func() bool { return len(p.opened()) == 1 && s.Stats().BytesOut > 0 })
	killed := make(chan struct{})
	go func() {
		p.opened()[0].Kill()
		close(killed)
	}()
	select {
	case <-killed:
	case <-time.After(patience):
		t.Fatal("Kill waits")
	}
	testwait.Until(t, "the connection to end", func() bool { return s.Stats().Connections == 0 })
}

func TestIdleTimeoutOverTLS(t *testing.T) {
	s, _, addr := servingTLS(t, Limits{IdleTimeout: 50 * time.Millisecond}, quiet(), authenticated)
	c := dialTLS(t, addr)
	if _, err := c.Receive(); err == nil || isTimeout(err) {
		t.Errorf("a silent client: %v", err)
	}
	testwait.Until(t, "the timeout to be counted", func() bool { return s.Stats().Idle == 1 })
}

// Whoever is in its handshake ends with the server.
func TestCloseEndsHandshakes(t *testing.T) {
	config := &tls.Config{Certificates: []tls.Certificate{selfSigned(t)}}
	ln := WithTLS(nil, listen(t), 1000, func() *tls.Config { return config }, quiet())
	nc, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	client := tls.Client(nc, &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(tls.ConnectionState) error { return ln.Close() }})
	if err := nc.SetDeadline(time.Now().Add(tlsWithin / 2)); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Read(make([]byte, 1)); err == nil || isTimeout(err) {
		t.Errorf("midway, after the end: %v", err)
	}
	if _, err := ln.Accept(); err == nil {
		t.Error("a closed listener accepts")
	}
}

// Many clients that come at once all get in, at the latest when they try again:
// who waits for its turn does not have to go for it.
func TestManyTLSClientsAtOnce(t *testing.T) {
	_, _, addr := servingTLS(t, Limits{}, quiet(), authenticated)
	try := func() error {
		nc, err := tls.Dial("tcp", addr, &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			return err
		}
		defer nc.Close()
		c := NewClient(nc)
		c.Timeout = patience
		_, err = c.Do("ECHO", "x")
		return err
	}
	var wg sync.WaitGroup
	for range maxUnproven + 50 {
		wg.Go(func() {
			err := try()
			for end := time.Now().Add(patience); err != nil && time.Now().Before(end); err = try() {
				time.Sleep(time.Millisecond)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
}
