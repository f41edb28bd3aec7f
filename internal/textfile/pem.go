package textfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"regexp"
	"strings"
)

// PEM is the content of a file of certificates and keys, as it is stored.
//
// The standard library passes over a block that it cannot read, so a bundle could lose a CA without
// notice. The methods refuse such a file instead.
type PEM struct {
	Path    string
	Content []byte
}

// ReadPEM reads a file without decoding it.
func ReadPEM(path string) (PEM, error) {
	content, err := os.ReadFile(path)
	return PEM{path, content}, err
}

// KeyPair returns the chain in p with its private key.
func (p PEM) KeyPair(key PEM) (tls.Certificate, error) {
	chainText, err := p.text()
	if err != nil {
		return tls.Certificate{}, err
	}
	keyText, err := key.text()
	if err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(chainText, keyText)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("%s and %s must be a PEM certificate and its unencrypted key: %w", p.Path, key.Path, err)
	}
	return pair, nil
}

// AppendTo adds the certificates in p to pool, and reports whether there are any.
func (p PEM) AppendTo(pool *x509.CertPool) (found bool, err error) {
	text, err := p.text()
	return pool.AppendCertsFromPEM(text), err
}

// Pool returns the certificates in p, which must have at least one.
func (p PEM) Pool() (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	found, err := p.AppendTo(pool)
	if err == nil && !found {
		err = fmt.Errorf("%s contains no PEM certificate", p.Path)
	}
	return pool, err
}

var (
	commentLine = regexp.MustCompile(`(^|[\r\n])[ \t]*#[^\r\n]*`)
	beginMarker = regexp.MustCompile(`-+BEGIN `)
	atLineStart = regexp.MustCompile(`(^|[\r\n])[ \t]*$`)
	base64Run   = regexp.MustCompile(`[A-Za-z0-9+/]{32}`)
)

// countBegun counts the BEGIN markers outside comments that start a line, or have base64 after them. Any other is prose.
func (p PEM) countBegun() (begun int) {
	content := bytes.ReplaceAll(p.Content, []byte{0}, nil) // a marker also counts in a part of the file that has another encoding
	parts := beginMarker.Split(string(commentLine.ReplaceAll(content, nil)), -1)
	for i := 1; i < len(parts); i++ {
		if atLineStart.MatchString(parts[i-1]) || base64Run.MatchString(parts[i]) {
			begun++
		}
	}
	return begun
}

func (p PEM) text() ([]byte, error) {
	text, err := Decode(p.Content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.Path, err)
	}
	text = bytes.ReplaceAll(text, []byte("\uFEFF"), nil) // joined files have inner byte order marks
	read := 0
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		hasCertificates := strings.HasSuffix(block.Type, "CERTIFICATE") || block.Type == "PKCS7"
		if !hasCertificates || x509.NewCertPool().AppendCertsFromPEM(pem.EncodeToMemory(block)) {
			read++
		}
	}
	if begun := p.countBegun(); read < begun {
		return nil, fmt.Errorf("%s: only %d of its %d PEM blocks can be read: "+
			"look for one that is truncated, indented, joined without a newline, in another encoding, or not a plain X.509 certificate", p.Path, read, begun)
	}
	return text, nil
}
