package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"time"

	"coordd/resp"
)

// localCertificate is what the nodes of coordd local --tls show their clients: one
// certificate for this machine that has signed itself, so clients need it, too.
type localCertificate struct{ file, keyFile string }

// certificate is where that of a local cluster is.
func (o localOptions) certificate() localCertificate {
	return localCertificate{filepath.Join(o.dir, "cert.pem"), filepath.Join(o.dir, "key.pem")}
}

// clientArgs say where a node serves its clients.
func (o localOptions) clientArgs(node localNode) []string {
	if !o.tls {
		return []string{"--addr", node.clientAddr}
	}
	host, port, _ := net.SplitHostPort(node.clientAddr)
	cert := o.certificate()
	return []string{"--addr", net.JoinHostPort(host, "0"), "--tls-port", port,
		"--tls-cert-file", cert.file, "--tls-key-file", cert.keyFile, "--tls-auth-clients", "no"}
}

// renew writes a new one. What is new at each start never expires while it is used.
func (c localCertificate) renew() error {
	if err := os.MkdirAll(filepath.Dir(c.file), 0o700); err != nil {
		return err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	now := time.Now()
	cert := &x509.Certificate{
		SerialNumber: big.NewInt(now.UnixNano()), Subject: pkix.Name{CommonName: "coordd local"},
		NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(10, 0, 0),
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	signed, err := x509.CreateCertificate(rand.Reader, cert, cert, key.Public(), key)
	if err != nil {
		return err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(c.keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600),
		os.WriteFile(c.file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}), 0o600),
	)
}

// dial connects as a client that believes the certificate.
func (c localCertificate) dial(ctx context.Context, addr string) (*resp.Client, error) {
	cert, err := os.ReadFile(c.file)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(cert)
	d := tls.Dialer{Config: &tls.Config{RootCAs: roots}}
	nc, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return resp.NewClient(nc), nil
}
