package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const day = 24 * time.Hour

type issued struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// issue makes a certificate that is valid between two times from now. Without an issuer it is a root.
func issue(name string, issuer *issued, from, to time.Duration, uses ...x509.ExtKeyUsage) *issued {
	c := &issued{key: must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)), cert: &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(from), NotAfter: time.Now().Add(to),
		IsCA: true, BasicConstraintsValid: true, ExtKeyUsage: uses,
	}}
	if issuer == nil {
		issuer = c
	}
	c.cert = must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, c.cert, issuer.cert, &c.key.PublicKey, issuer.key))))
	return c
}

// node has loaded the certificate "first" with its intermediate.
type node struct {
	*Files
	t                  *testing.T
	settings           map[string]string
	logged             strings.Builder
	root, intermediate *issued
}

func withNode(t *testing.T, forPeers bool, test func(*node)) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		own := filepath.Join(dir, "node.pem")
		n := &node{t: t, settings: map[string]string{"tls-cert-file": own, "tls-key-file": own, "tls-ca-cert-file": filepath.Join(dir, "ca.pem")}}
		n.Files = NewFiles(Config{Setting: func(name string) string { return n.settings[name] }, ForPeers: forPeers, Log: slog.New(slog.NewTextHandler(&n.logged, nil))})
		n.root = issue("root", nil, -day, 900*day)
		n.intermediate = issue("intermediate", n.root, -day, 20*day)
		n.write("tls-ca-cert-file", n.root)
		n.write("tls-cert-file", issue("first", n.intermediate, -day, 10*day), n.intermediate)
		must(0, n.Load())
		test(n)
	})
}

// write stores certificates with the key of the first.
func (n *node) write(setting string, certs ...*issued) {
	must(0, os.WriteFile(n.settings[setting], encode(certs...), 0o600))
}

func encode(certs ...*issued) []byte {
	text := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(certs[0].key))})
	for _, c := range certs {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.cert.Raw})...)
	}
	return text
}

// expect checks the files twice. A problem must be logged once.
func (n *node) expect(inUse, problem string) {
	n.t.Helper()
	n.logged.Reset()
	n.Refresh()
	n.Refresh()
	name, err := n.current.Load().own.Leaf.Subject.CommonName, n.Health().Problem
	if name != inUse || (err == nil) != (problem == "") || err != nil && !strings.Contains(err.Error(), problem) {
		n.t.Errorf("%s is in use (problem: %v), want %s and %q", name, err, inUse, problem)
	}
	if problem != "" && strings.Count(strings.ReplaceAll(n.logged.String(), `\"`, `"`), problem) != 1 {
		n.t.Errorf("want %q once in the log:\n%s", problem, &n.logged)
	}
}

func TestABadRenewalIsRejectedUntilItIsCorrected(t *testing.T) {
	for problem, chain := range map[string]func(*node) []*issued{
		"expired at":        func(n *node) []*issued { return []*issued{issue("bad", n.root, -day, -time.Hour)} },
		"not valid before":  func(n *node) []*issued { return []*issued{issue("bad", n.root, day, 2*day)} },
		"its intermediates": func(n *node) []*issued { return []*issued{issue("bad", n.intermediate, 0, day)} },
		"unknown authority": func(*node) []*issued { return []*issued{issue("bad", nil, 0, day)} },
		"key usage":         func(n *node) []*issued { return []*issued{issue("bad", n.root, 0, day, x509.ExtKeyUsageClientAuth)} },
		`"CN=old intermediate" in the chain of tls-cert-file expired`: func(n *node) []*issued {
			old := issue("old intermediate", n.root, -day, -time.Hour)
			return []*issued{issue("bad", old, 0, day), old}
		},
	} {
		withNode(t, true, func(n *node) {
			n.write("tls-cert-file", chain(n)...)
			n.expect("first", problem)
			if _, refusal := n.Prepare(map[string]string{"tls-protocols": ""}); refusal == "" {
				n.t.Errorf("%s: CONFIG SET accepts it", problem)
			}
			n.write("tls-cert-file", issue("good", n.intermediate, 0, 30*day), n.intermediate)
			if n.expect("good", ""); n.Health().Expiring.Subject.CommonName != "intermediate" {
				n.t.Error("the intermediate expires first")
			}
		})
	}
}

func TestAnUnchangedFileTakesEffectOnceItIsValid(t *testing.T) {
	withNode(t, true, func(n *node) {
		n.write("tls-cert-file", issue("early", n.root, time.Minute, day))
		n.expect("first", "not valid before")
		time.Sleep(time.Minute)
		n.expect("early", "")
	})
}

func TestAnExpiredCertificateIsReportedAndNotKept(t *testing.T) {
	for _, forPeers := range []bool{false, true} {
		withNode(t, forPeers, func(n *node) {
			time.Sleep(11 * day)
			n.expect("first", "expired at")
			n.write("tls-cert-file", issue("early", n.root, time.Minute, day))
			n.expect("early", "not valid before")
			time.Sleep(time.Minute)
			n.expect("early", "")
		})
	}
}

func TestCARotation(t *testing.T) {
	withNode(t, true, func(n *node) {
		next := issue("next root", nil, 0, 900*day)
		n.write("tls-cert-file", issue("rotated", next, 0, day)) // too soon
		n.expect("first", "unknown authority")
		n.write("tls-ca-cert-file", n.root, next)
		n.expect("rotated", "")
		n.write("tls-ca-cert-file", next)
		n.expect("rotated", "")
	})
}

func TestClientsMayTrustAnotherCA(t *testing.T) {
	withNode(t, false, func(n *node) {
		n.write("tls-cert-file", issue("public", nil, 0, day))
		n.expect("public", "")
	})
}

func TestACertificateThatCannotBeParsedIsRefused(t *testing.T) {
	for _, setting := range []string{"tls-cert-file", "tls-ca-cert-file"} {
		withNode(t, false, func(n *node) {
			emptySequence := []byte{0x30, 0}
			n.write(setting, issue("renewed", n.root, 0, day), &issued{cert: &x509.Certificate{Raw: emptySequence}})
			n.expect("first", n.settings[setting]+": only 2 of its 3 PEM blocks")
		})
	}
}

func TestOnlyNewContentIsReloaded(t *testing.T) {
	withNode(t, true, func(n *node) {
		path, first := n.settings["tls-cert-file"], n.current.Load()
		must(0, os.Chtimes(path, time.Now(), time.Now()))
		n.Refresh()
		if n.current.Load() != first {
			t.Error("a file was reloaded for its time")
		}
		const size = 4096
		for _, name := range []string{"second", "third"} {
			content := encode(issue(name, n.root, 0, day))
			must(0, os.WriteFile(path, append(content, strings.Repeat("\n", size-len(content))...), 0o600))
			must(0, os.Chtimes(path, time.Now(), time.Now())) // the clock stands still
			n.expect(name, "")
		}
	})
}

func TestAPipeIsReadOnce(t *testing.T) {
	for _, setting := range []string{"tls-cert-file", "tls-key-file", "tls-ca-cert-file"} {
		withNode(t, true, func(n *node) {
			r, w, err := os.Pipe()
			must(0, err)
			defer r.Close()
			must(w.Write(must(os.ReadFile(n.settings[setting]))))
			must(0, w.Close())
			n.settings[setting] = fmt.Sprint("/dev/fd/", r.Fd())
			must(0, n.Load())
			n.expect("first", "")
			if setting == "tls-ca-cert-file" { // the other files are still watched
				n.write("tls-cert-file", issue("second", n.root, 0, day))
				n.expect("second", "")
			}
		})
	}
}

func TestADirectoryAsTheKubeletMountsIt(t *testing.T) {
	withNode(t, true, func(n *node) {
		dir := n.t.TempDir()
		n.settings["tls-ca-cert-file"], n.settings["tls-ca-cert-dir"] = "", dir
		n.expect("first", "no file in "+dir)

		version := filepath.Join(dir, "..2027_01_04")
		must(0, os.Mkdir(version, 0o700))
		must(0, os.WriteFile(filepath.Join(version, "ca.crt"), encode(n.root), 0o600))
		must(0, os.WriteFile(filepath.Join(version, "unlisted.crt"), encode(n.intermediate), 0o600))
		must(0, os.WriteFile(filepath.Join(dir, "README"), []byte("The CAs."), 0o600))
		must(0, os.Symlink("..2027_01_04", filepath.Join(dir, "..data")))
		must(0, os.Symlink("..data/ca.crt", filepath.Join(dir, "ca.crt")))
		must(0, os.Symlink("..data/gone.crt", filepath.Join(dir, "gone.crt")))
		n.expect("first", "")
		n.expectOnlyCA(n.root)

		must(0, os.WriteFile(filepath.Join(dir, "cut.crt"), encode(n.root)[:400], 0o600))
		n.expect("first", "cut.crt: only 1 of its 2 PEM blocks")
	})
}

func (n *node) expectOnlyCA(ca *issued) {
	n.t.Helper()
	want := x509.NewCertPool()
	want.AddCert(ca.cert)
	if !n.current.Load().cas.Equal(want) {
		n.t.Errorf("%s is not the only CA", ca.cert.Subject)
	}
}

// A Secret of cert-manager has the node's chain beside its CA.
func TestTheOwnChainInTheCADirectoryIsNoCA(t *testing.T) {
	withNode(t, true, func(n *node) {
		n.settings["tls-ca-cert-dir"] = filepath.Dir(n.settings["tls-cert-file"])
		n.expect("first", "")
		n.expectOnlyCA(n.root)
		n.write("tls-cert-file", issue("foreign", issue("other root", nil, -day, day), 0, day))
		n.expect("first", "unknown authority")
		n.write("tls-cert-file", issue("self-signed", nil, 0, day))
		n.expect("self-signed", "")
	})
}
