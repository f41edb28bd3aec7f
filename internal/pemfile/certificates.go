package pemfile

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Reader reads certificates and keys, and collects what it had to leave out.
type Reader struct {
	// Skipped explains each entry that is not used. The caller must show them to the user.
	Skipped []error
}

// certificate is a certificate that has not been parsed yet.
type certificate struct {
	block
	der              []byte
	hasTrustSettings bool
}

// certificatesIn fails only for a damaged file. If it finds no certificate, skipped says why. Keys
// may share the file.
func certificatesIn(path string, content []byte) (certs []certificate, skipped []error, err error) {
	if isBinary(content) {
		reason := fmt.Errorf("%s is binary, not PEM; convert DER with openssl x509 -inform der, or PKCS #12 with openssl pkcs12 -noenc", path)
		return nil, []error{reason}, nil
	}
	blocks, err := splitBlocks(path, content)
	if err != nil {
		return nil, nil, err
	}
	if containsDERCertificate(content) {
		skipped = append(skipped, fmt.Errorf("%s has a binary (DER) certificate; convert it with openssl x509 -inform der", path))
	}
	for _, b := range blocks {
		switch {
		case b.headless:
			skipped = append(skipped, b.errorf("END %s has no BEGIN line", b.label))
		case b.label == "CERTIFICATE" || b.label == "X509 CERTIFICATE" || b.label == "TRUSTED CERTIFICATE":
			cert, err := decodeCertificate(b)
			if err != nil {
				return nil, nil, err
			}
			certs = append(certs, cert)
		case b.label == "PKCS7":
			skipped = append(skipped, b.errorf("PKCS7 is not supported; convert it with openssl pkcs7 -print_certs"))
		case !strings.HasSuffix(b.label, " KEY") && !strings.HasSuffix(b.label, " PARAMETERS"):
			skipped = append(skipped, b.errorf("%s is not a certificate", b.label))
		}
	}
	if len(certs) == 0 && len(skipped) == 0 {
		skipped = append(skipped, fmt.Errorf("%s contains no PEM certificate", path))
	}
	return certs, skipped, nil
}

// isBinary reports whether content is one ASN.1 SEQUENCE, as DER and PKCS #12 files are.
func isBinary(content []byte) bool {
	var value asn1.RawValue
	rest, err := asn1.Unmarshal(content, &value)
	return err == nil && len(rest) == 0 && value.Tag == asn1.TagSequence
}

// decodeCertificate separates the certificate from the trust settings that OpenSSL may append.
func decodeCertificate(b block) (certificate, error) {
	der, err := b.decode()
	if err != nil {
		return certificate{}, err
	}
	var value asn1.RawValue
	settings, err := asn1.Unmarshal(der, &value)
	if err != nil {
		return certificate{}, b.errorf("the certificate is damaged: %w", err)
	}
	return certificate{block: b, der: value.FullBytes, hasTrustSettings: len(settings) > 0}, nil
}

// CAFile returns the CAs of a bundle, which must have at least one that can be used. Others are
// skipped, since an operating system's bundle may have some that Go cannot parse.
func (r *Reader) CAFile(path string) ([]*x509.Certificate, error) {
	cas, skipped, err := readCAs(path)
	if err != nil {
		return nil, err
	}
	if len(cas) == 0 {
		return nil, skipped[0]
	}
	r.Skipped = append(r.Skipped, skipped...)
	return cas, nil
}

// readCAs fails only for an unreadable or damaged file. If it finds no CA, skipped says why.
func readCAs(path string) (cas []*x509.Certificate, skipped []error, err error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, nil, err
	}
	certs, skipped, err := certificatesIn(path, content)
	if err != nil {
		return nil, nil, err
	}
	for _, cert := range certs {
		ca, err := x509.ParseCertificate(cert.der)
		switch {
		case err != nil:
			skipped = append(skipped, cert.errorf("the certificate cannot be parsed: %w", err))
		case cert.hasTrustSettings: // they may forbid its use
			skipped = append(skipped, cert.errorf("OpenSSL's trust settings are not supported; remove them with openssl x509"))
		default:
			cas = append(cas, ca)
		}
	}
	return cas, skipped, nil
}

// CADir returns the CAs in the files of a directory, which must have at least one. A directory may
// hold other things too, so files without a usable CA and links without a target are skipped.
// Subdirectories are not read. The directory may also have ownFile, the caller's own chain, of which
// only a self-signed certificate counts as a CA.
func (r *Reader) CADir(dir, ownFile string) ([]*x509.Certificate, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var cas []*x509.Certificate
	var skipped []error
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		info, err := os.Stat(path)
		if errors.Is(err, fs.ErrNotExist) {
			skipped = append(skipped, fmt.Errorf("%s is a link whose target does not exist", path))
			continue
		}
		if err != nil {
			return nil, err
		}
		if !info.Mode().IsRegular() {
			continue
		}
		inFile, skippedInFile, err := readCAs(path)
		if err != nil {
			return nil, err
		}
		skipped = append(skipped, skippedInFile...)
		isOwn := isSameFile(info, ownFile)
		for _, ca := range inFile {
			if isOwn && !IsSelfIssued(ca) {
				skipped = append(skipped, fmt.Errorf("%s is the node's own chain, so its %q is presented, but not trusted as a CA", path, ca.Subject))
			} else {
				cas = append(cas, ca)
			}
		}
	}
	switch {
	case len(cas) > 0:
		r.Skipped = append(r.Skipped, skipped...)
		return cas, nil
	case len(skipped) > 0:
		return nil, fmt.Errorf("no file in %s contains a CA certificate: %w", dir, skipped[0])
	}
	return nil, fmt.Errorf("no file in %s contains a certificate", dir)
}

func isSameFile(info fs.FileInfo, path string) bool {
	other, err := os.Stat(path)
	return err == nil && os.SameFile(info, other)
}

// IsSelfIssued reports whether a certificate names itself as its issuer, as a root does.
func IsSelfIssued(cert *x509.Certificate) bool { return bytes.Equal(cert.RawSubject, cert.RawIssuer) }

// Pool returns a pool of the given CAs.
func Pool(cas []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, ca := range cas {
		pool.AddCert(ca)
	}
	return pool
}
