package pemfile

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"strings"
)

// KeyPair reads a certificate, any intermediates after it, and its private key. The two paths may
// be the same. The result has its Leaf set.
func (r *Reader) KeyPair(certPath, keyPath string) (tls.Certificate, error) {
	content, err := os.ReadFile(certPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	certs, skipped, err := certificatesIn(certPath, content)
	if err != nil {
		return tls.Certificate{}, err
	}
	if len(certs) == 0 {
		return tls.Certificate{}, skipped[0]
	}
	leaf, err := x509.ParseCertificate(certs[0].der)
	if err != nil {
		return tls.Certificate{}, certs[0].errorf("the certificate cannot be parsed: %w", err)
	}
	key, err := readKey(keyPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	switch owner := slices.IndexFunc(certs, func(c certificate) bool { return c.hasKey(key) }); {
	case owner < 0:
		return tls.Certificate{}, fmt.Errorf("the private key in %s does not match the certificate in %s", keyPath, certPath)
	case owner > 0:
		return tls.Certificate{}, certs[owner].errorf("this certificate matches the private key, so it must come first, before its issuers")
	}
	pair := tls.Certificate{PrivateKey: key, Leaf: leaf}
	for _, cert := range certs {
		pair.Certificate = append(pair.Certificate, cert.der)
	}
	r.Skipped = append(r.Skipped, skipped...)
	return pair, nil
}

func (c *certificate) hasKey(key crypto.Signer) bool {
	cert, err := x509.ParseCertificate(c.der)
	public, comparable := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	return err == nil && comparable && public.Equal(cert.PublicKey)
}

// readKey returns the first private key of a file.
func readKey(path string) (crypto.Signer, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	blocks, damage := splitBlocks(path, content)
	for _, b := range blocks {
		if strings.HasSuffix(b.label, "PRIVATE KEY") && !b.headless {
			return decodeKey(b)
		}
	}
	if damage != nil {
		return nil, damage
	}
	if isBinary(content) {
		return nil, fmt.Errorf("%s is binary (DER or PKCS #12), not PEM; convert it with openssl pkey", path)
	}
	return nil, fmt.Errorf("%s contains no PEM private key", path)
}

const supportedKeys = "use RSA of 1024 bits or more, ECDSA with P-256, P-384 or P-521, or Ed25519"

func decodeKey(b block) (crypto.Signer, error) {
	if b.label == "ENCRYPTED PRIVATE KEY" || strings.Contains(b.body, "Proc-Type: 4,ENCRYPTED") {
		return nil, b.errorf("the private key is encrypted; decrypt it with openssl pkey")
	}
	der, err := b.decode()
	if err != nil {
		return nil, err
	}
	key, err := parseKey(der)
	if err != nil {
		return nil, b.errorf("the %s is damaged or of an unsupported kind (%w); %s", b.label, err, supportedKeys)
	}
	// crypto/tls would load the others, and then fail every handshake.
	switch key := key.(type) {
	case *rsa.PrivateKey:
		if key.N.BitLen() >= 1024 {
			return key, nil
		}
	case *ecdsa.PrivateKey:
		if key.Params().BitSize >= 256 {
			return key, nil
		}
	case ed25519.PrivateKey:
		return key, nil
	}
	return nil, b.errorf("the private key is of an unsupported kind; %s", supportedKeys)
}

// parseKey tries each format whatever the block's label says, as crypto/tls does.
func parseKey(der []byte) (any, error) {
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return key, nil
	}
	if key, err := x509.ParseECPrivateKey(der); err == nil {
		return key, nil
	}
	return x509.ParsePKCS8PrivateKey(der)
}
