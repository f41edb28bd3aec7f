package cluster

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"

	"time"
)

// CA is a certificate authority that a test has made for itself.
type CA struct {
	File string // its certificate, in PEM form
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// Certificate is one that a CA has issued, for 127.0.0.1 and localhost.
type Certificate struct{ File, KeyFile string }

// NewCA makes a certificate authority.
func NewCA(t T) *CA {
	t.Helper()
	key := newKey(t)
	ca := &CA{key: key, File: filepath.Join(t.TempDir(), "ca.pem"), cert: &x509.Certificate{
		SerialNumber: serial(t), Subject: pkix.Name{CommonName: "a test's CA"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}}
	der := sign(t, ca.cert, ca.cert, key, key)
	var err error
	if ca.cert, err = x509.ParseCertificate(der); err != nil {
		t.Fatal(err)
	}
	writePEM(t, ca.File, "CERTIFICATE", der)
	return ca
}

// Issue makes a certificate that is valid until end, for servers and clients
// alike where no use is named.
func (ca *CA) Issue(t T, end time.Time, uses ...x509.ExtKeyUsage) Certificate {
	t.Helper()
	dir := t.TempDir()
	c := Certificate{filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")}
	ca.Renew(t, c, end, uses...)
	return c
}

// Renew puts another certificate, of another key, into the files of one.
func (ca *CA) Renew(t T, c Certificate, end time.Time, uses ...x509.ExtKeyUsage) {
	t.Helper()
	if len(uses) == 0 {
		uses = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	}
	key := newKey(t)
	der := sign(t, &x509.Certificate{
		SerialNumber: serial(t), Subject: pkix.Name{CommonName: "a test's node"}, NotBefore: time.Now().Add(-24 * time.Hour), NotAfter: end,
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, ExtKeyUsage: uses, KeyUsage: x509.KeyUsageDigitalSignature,
	}, ca.cert, key, ca.key)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	writePEM(t, c.KeyFile, "PRIVATE KEY", private)
	writePEM(t, c.File, "CERTIFICATE", der)
}

// Client is the configuration of a client that believes the CA and shows a
// certificate, if one is given.
func (ca *CA) Client(t T, shown ...Certificate) *tls.Config {
	t.Helper()
	pool := x509.NewCertPool()
	pool.AddCert(ca.cert)
	config := &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
	for _, c := range shown {
		pair, err := tls.LoadX509KeyPair(c.File, c.KeyFile)
		if err != nil {
			t.Fatal(err)
		}
		config.Certificates = append(config.Certificates, pair)
	}
	return config
}

// DialTLS is Dial to a port that speaks TLS. The handshake is over when it
// returns, as far as the client's side can tell.
func DialTLS(addr string, config *tls.Config) (*Client, error) {
	d := tls.Dialer{NetDialer: &net.Dialer{Timeout: OpTimeout}, Config: config}
	nc, err := d.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	return NewClient(nc), nil
}

// ShownBy is the certificate that the server at the other end has shown; nil
// where there is no TLS.
func (c *Client) ShownBy() *x509.Certificate {
	if t, ok := c.nc.(*tls.Conn); ok {
		return t.ConnectionState().PeerCertificates[0]
	}
	return nil
}

func newKey(t T) *ecdsa.PrivateKey {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func serial(t T) *big.Int {
	t.Helper()
	n, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 120))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func sign(t T, cert, issuer *x509.Certificate, key, issuerKey *ecdsa.PrivateKey) []byte {
	t.Helper()
	der, err := x509.CreateCertificate(rand.Reader, cert, issuer, key.Public(), issuerKey)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

func writePEM(t T, path, kind string, der []byte) {
	t.Helper()
	if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
}
