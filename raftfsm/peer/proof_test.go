package peer

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
)

// patience bounds every wait of these tests.
const patience = 20 * time.Second

const (
	secretOne = "one secret, which all nodes share"
	secretTwo = "another one, which nobody has yet"
)

// proofOf makes the proof of some secrets once for all tests: that is slow on
// purpose.
func proofOf(t *testing.T, secrets ...string) *Proof {
	t.Helper()
	proofs.Lock()
	defer proofs.Unlock()
	name := fmt.Sprint(secrets)
	if proofs.made[name] == nil {
		p, err := SecretProof(secrets)
		if err != nil {
			t.Fatal(err)
		}
		proofs.made[name] = p
	}
	return proofs.made[name]
}

var proofs = struct {
	sync.Mutex
	made map[string]*Proof
}{made: map[string]*Proof{}}

// page is a log that a test reads.
type page struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (p *page) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.text.Write(b)
}

func (p *page) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.text.String()
}

func (p *page) logger() *slog.Logger { return slog.New(slog.NewTextHandler(p, nil)) }

// serveEcho listens with a proof, answers calls, and counts who got in.
func serveEcho(t *testing.T, proof *Proof, log *slog.Logger) (addr string, entered func() int) {
	t.Helper()
	var mu sync.Mutex
	n := 0
	l, err := Listen("127.0.0.1:0", NewLink(proof, log), func(conn net.Conn, p Preamble) error {
		mu.Lock()
		defer mu.Unlock()
		n++
		go ServeCalls(conn, p.From, echo)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	l.Serve()
	t.Cleanup(func() { l.Close() })
	return l.Addr().String(), func() int {
		mu.Lock()
		defer mu.Unlock()
		return n
	}
}

// Two nodes get through to each other if each believes the other, and both are
// told what is wrong if not.
func TestProof(t *testing.T) {
	one, two, both := proofOf(t, secretOne), proofOf(t, secretTwo), proofOf(t, secretTwo, secretOne)
	for _, c := range []struct {
		what             string
		dialling, asked  *Proof
		dials, isDialled string // what their logs say of it; "" where they get through
	}{
		{"one secret", one, one, "", ""},
		{"none", nil, nil, "", ""},
		{"the next secret, while both count", both, both, "", ""},
		{"another secret", two, one, "not signed with this cluster", "rejected this node's certificate"},
		{"a rotation that began with the second step, seen from here", both, one, "rejected this node's certificate", "not signed with this cluster"},
		{"no proof where it is asked for", nil, one, "without a cluster secret", "did not authenticate"},
		{"proof where none is asked for", one, nil, "rejected this node's certificate", "without a cluster secret"},
	} {
		t.Run(c.what, func(t *testing.T) {
			var here, there page
			addr, entered := serveEcho(t, c.asked, there.logger())
			caller := NewCaller(NewLink(c.dialling, here.logger()), func() Identity { return Identity{Node: "me"} })
			t.Cleanup(caller.Close)
			got, err := caller.Call(Addressee{Addr: addr}, 3, []byte("hello"), patience)
			if c.isDialled == "" {
				if err != nil || string(got) != "me 3 hello" {
					t.Fatalf("%q, %v", got, err)
				}
				return
			}
			if err == nil || entered() != 0 {
				t.Fatalf("answered %q; %d got in", got, entered())
			}
			if !errors.Is(err, ErrUnproven) || !strings.Contains(here.String(), c.dials) {
				t.Errorf("who dialled got %v, its log: %s", err, here.String())
			}
			testwait.Until(t, "the log of who was dialled", func() bool { return strings.Contains(there.String(), c.isDialled) })
		})
	}
}

// A cluster goes from one secret to the next node by node: first all believe
// both, then all use the new one, then all forget the old one.
func TestSecretsRotate(t *testing.T) {
	short.Skip(t)
	steps := []*Proof{proofOf(t, secretOne), proofOf(t, secretOne, secretTwo), proofOf(t, secretTwo, secretOne), proofOf(t, secretTwo)}
	for i, ahead := range steps[1:] {
		for _, pair := range [][2]*Proof{{steps[i], ahead}, {ahead, steps[i]}} {
			addr, _ := serveEcho(t, pair[0], slog.New(slog.DiscardHandler))
			conn, err := NewLink(pair[1], slog.New(slog.DiscardHandler)).Dial(addr, Preamble{Kind: Calls}, patience)
			if err != nil {
				t.Fatalf("between step %d and %d: %v", i, i+1, err)
			}
			conn.Close()
		}
	}
}

func TestSecretsAreChecked(t *testing.T) {
	for _, secrets := range [][]string{nil, {"fifteen letters"}, {secretOne, "short"}, {secretOne, secretOne, secretOne, secretOne, secretOne}} {
		if _, err := SecretProof(secrets); err == nil {
			t.Errorf("%q were taken", secrets)
		}
	}
}

// A certificate of the same names that somebody else has signed, or signed in
// another way, is no proof.
func TestACertificateOfAnotherKeyIsNoProof(t *testing.T) {
	cert, err := proofOf(t, secretTwo).Certificate()
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(cert.Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	if err := proofOf(t, secretTwo).Verify([]*x509.Certificate{leaf}); err != nil {
		t.Errorf("its own: %v", err)
	}
	if proofOf(t, secretOne).Verify([]*x509.Certificate{leaf}) == nil {
		t.Error("it was believed")
	}
	leaf.RawTBSCertificate = append([]byte{}, leaf.RawTBSCertificate...)
	leaf.RawTBSCertificate[len(leaf.RawTBSCertificate)-1] ^= 1
	if proofOf(t, secretTwo).Verify([]*x509.Certificate{leaf}) == nil {
		t.Error("it was believed after a change")
	}
}

// requireEnd reads until the other side has ended the connection, and returns
// what it said.
func requireEnd(t *testing.T, conn net.Conn) []byte {
	t.Helper()
	if err := conn.SetReadDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	said, err := io.ReadAll(conn)
	var late net.Error
	if errors.As(err, &late) && late.Timeout() {
		t.Fatalf("the connection was not ended; so far it said %q", said)
	}
	return said
}

// Whoever has no proof hears no more than that it failed, whatever it says, and
// the log tells once in a while.
func TestAStrangerGetsNothing(t *testing.T) {
	var log page
	addr, entered := serveEcho(t, proofOf(t, secretOne), log.logger())
	var preamble, call bytes.Buffer
	if err := writePreamble(&preamble, Preamble{Kind: Calls, From: Identity{"c", "n"}}); err != nil {
		t.Fatal(err)
	}
	call.Write(preamble.Bytes())
	call.WriteString("\x00\x00\x00\x09\x05\x00\x00\x00\x00\x00\x00\x00\x01")
	for _, text := range []string{
		"GET / HTTP/1.1\r\n\r\n", "*1\r\n$4\r\nPING\r\n", preamble.String(), call.String(),
		strings.Repeat("\xff", 1<<16), "\x16\x03\x01\xff\xff" + strings.Repeat("x", 1<<16),
	} {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_, _ = conn.Write([]byte(text)) // it may be ended meanwhile
		if said := requireEnd(t, conn); len(said) > 0 && (said[0] != tlsAlert || len(said) != 7) {
			t.Errorf("%.20q was answered with %q", text, said)
		}
	}
	if entered() != 0 {
		t.Errorf("%d strangers got in", entered())
	}
	testwait.Until(t, "a log line", func() bool { return log.String() != "" })
	if n := strings.Count(log.String(), "\n"); n != 1 {
		t.Errorf("the log has %d lines:\n%s", n, log.String())
	}
}

// TLS alone proves nothing: neither without a certificate nor with one of the
// stranger's own making is there an answer to a preamble.
func TestTLSAloneIsNoProof(t *testing.T) {
	addr, entered := serveEcho(t, proofOf(t, secretOne), slog.New(slog.DiscardHandler))
	foreign, err := proofOf(t, secretTwo).Certificate()
	if err != nil {
		t.Fatal(err)
	}
	for name, certs := range map[string][]tls.Certificate{"none": nil, "foreign": {*foreign}} {
		raw, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer raw.Close()
		conn := tls.Client(raw, &tls.Config{InsecureSkipVerify: true, Certificates: certs})
		if err := conn.Handshake(); err != nil {
			continue // it may be told at once
		}
		_ = writePreamble(conn, Preamble{Kind: Calls, From: Identity{"c", "n"}})
		if said := requireEnd(t, conn); len(said) > 0 {
			t.Errorf("certificate %s: answered with %q", name, said)
		}
	}
	if entered() != 0 {
		t.Errorf("%d strangers got in", entered())
	}
}

// recorder keeps what was written to a connection.
type recorder struct {
	net.Conn
	sent bytes.Buffer
}

func (r *recorder) Write(b []byte) (int, error) {
	r.sent.Write(b)
	return r.Conn.Write(b)
}

// What a node once said to another, byte for byte, lets nobody in.
func TestARecordedConnectionIsOfNoUse(t *testing.T) {
	addr, entered := serveEcho(t, proofOf(t, secretOne), slog.New(slog.DiscardHandler))
	raw, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()
	tape := &recorder{Conn: raw}
	conn, err := NewLink(proofOf(t, secretOne), slog.New(slog.DiscardHandler)).greet(tape, Preamble{Kind: Calls}, patience)
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	if entered() != 1 {
		t.Fatalf("%d got in", entered())
	}
	again, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	_, _ = again.Write(tape.sent.Bytes()) // it may be ended meanwhile
	requireEnd(t, again)
	if entered() != 1 {
		t.Error("a recorded connection got in")
	}
}

// However many connections say nothing, a node gets in, and no more of them
// than seats are kept.
func TestSilentStrangersKeepNobodyOut(t *testing.T) {
	short.Skip(t)
	addr, entered := serveEcho(t, proofOf(t, secretOne), slog.New(slog.DiscardHandler))
	var silent []net.Conn
	for range seats + 20 {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		silent = append(silent, conn)
	}
	conn, err := NewLink(proofOf(t, secretOne), slog.New(slog.DiscardHandler)).Dial(addr, Preamble{Kind: Calls}, patience)
	if err != nil || entered() != 1 {
		t.Fatalf("a node between strangers: %v; %d got in", err, entered())
	}
	conn.Close()
	for _, c := range silent {
		requireEnd(t, c) // the last ones when they have been silent for too long
	}
}

// A node that is not believed does not try again at once: neither side is to
// be busy with it.
func TestMistrustIsNotTriedAgainAtOnce(t *testing.T) {
	addr, _ := serveEcho(t, proofOf(t, secretOne), slog.New(slog.DiscardHandler))
	var log page
	link := NewLink(proofOf(t, secretTwo), log.logger())
	if _, err := link.Dial(addr, Preamble{Kind: Calls}, patience); !errors.Is(err, ErrUnproven) {
		t.Fatal(err)
	}
	if link.mistrusts(addr) == nil {
		t.Error("it would be dialled again at once")
	}
	link.mistrust[addr] = mistrust{time.Now().Add(-mistrustPause), ErrCertificateRejected}
	if link.mistrusts(addr) != nil {
		t.Error("it would never be dialled again")
	}
	testwait.Until(t, "a log line", func() bool { return log.String() != "" })
	if n := strings.Count(log.String(), "\n"); n != 1 {
		t.Errorf("the log has %d lines:\n%s", n, log.String())
	}
}

func TestSeldom(t *testing.T) {
	var s seldom
	now := time.Now()
	for i, c := range []struct {
		at    time.Duration
		kept  int
		speak bool
	}{{0, 0, true}, {1, 0, false}, {2, 0, false}, {complainEvery, 2, true}, {complainEvery + 1, 0, false}, {2 * complainEvery, 1, true}} {
		if kept, speak := s.take(now.Add(c.at)); kept != c.kept || speak != c.speak {
			t.Errorf("%d: %d, %v", i, kept, speak)
		}
	}
}
