package certs

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// verify returns the valid paths from the first certificate of chain, through the others, to roots.
func verify(chain []*x509.Certificate, roots *x509.CertPool, usage x509.ExtKeyUsage) ([][]*x509.Certificate, error) {
	intermediates := x509.NewCertPool()
	for _, cert := range chain[1:] {
		intermediates.AddCert(cert)
	}
	return chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{usage}})
}

// check returns the certificate that expires first, and any fault that the files alone show.
// An unknown authority is not one: clients and other nodes may trust other CAs than this node does.
func (c *credentials) check() (expiring *x509.Certificate, err error) {
	trusted, err := verifyPeer(c.chain, c.cas)
	if _, isUnknown := errors.AsType[x509.UnknownAuthorityError](err); c.forPeers && err != nil && !isUnknown {
		return c.describe(err)
	}
	presented, err := verify(c.chain, c.anchors(trusted), x509.ExtKeyUsageAny)
	if err != nil {
		return c.describe(err)
	}
	expiring = firstToExpire(presented)
	if c.forPeers && len(trusted) > 0 {
		expiring = slices.MinFunc([]*x509.Certificate{expiring, firstToExpire(trusted)}, byExpiry)
	}
	return expiring, nil
}

// anchors returns what a client has to trust: the certificates at which the file's chain ends, or a
// root of one of the trusted paths. An intermediate among the node's CAs cannot stand in for a presented
// one, since a client may know only the root.
func (c *credentials) anchors(trusted [][]*x509.Certificate) *x509.CertPool {
	anchors, leaf := x509.NewCertPool(), c.chain[0]
	hasIntermediates := slices.ContainsFunc(c.chain, func(cert *x509.Certificate) bool { return !cert.Equal(leaf) })
	for _, cert := range c.chain {
		hasIssuer := slices.ContainsFunc(c.chain, func(issuer *x509.Certificate) bool { return namesIssuer(cert, issuer) })
		// Intermediates that have not signed the leaf are the wrong ones, unless a CA has signed it.
		mustContinue := cert.Equal(leaf) && hasIntermediates && len(trusted) == 0
		if isSelfIssued(cert) || !hasIssuer && !mustContinue {
			anchors.AddCert(cert)
		}
	}
	for _, path := range trusted {
		if root := path[len(path)-1]; isSelfIssued(root) {
			anchors.AddCert(root)
		}
	}
	return anchors
}

// describe returns the certificate that an error of verify is about, and an error that names it.
func (c *credentials) describe(err error) (*x509.Certificate, error) {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	if _, isUnknown := errors.AsType[x509.UnknownAuthorityError](err); isUnknown {
		return c.chain[0], fmt.Errorf("tls-cert-file has the wrong intermediates: %w", err)
	}
	if !isInvalid || invalid.Reason != x509.Expired {
		return c.chain[0], fmt.Errorf("tls-cert-file is not a valid server certificate: %w", err)
	}
	cert, name := invalid.Cert, "tls-cert-file"
	if !cert.Equal(c.chain[0]) {
		name = fmt.Sprintf("%q in the chain of tls-cert-file", cert.Subject)
	}
	if time.Now().Before(cert.NotBefore) {
		return cert, fmt.Errorf("%s is not valid before %s", name, cert.NotBefore.Format(time.RFC3339))
	}
	return cert, fmt.Errorf("%s expired at %s", name, cert.NotAfter.Format(time.RFC3339))
}

// isLeafValid reports whether the node's own certificate is within its dates.
func (c *credentials) isLeafValid() bool {
	now, leaf := time.Now(), c.chain[0]
	return !now.Before(leaf.NotBefore) && !now.After(leaf.NotAfter)
}

// firstToExpire returns the certificate that ends the path that lasts longest.
func firstToExpire(paths [][]*x509.Certificate) *x509.Certificate {
	var ends []*x509.Certificate
	for _, path := range paths {
		ends = append(ends, slices.MinFunc(path, byExpiry))
	}
	return slices.MaxFunc(ends, byExpiry)
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

func namesIssuer(cert, issuer *x509.Certificate) bool {
	return bytes.Equal(cert.RawIssuer, issuer.RawSubject)
}

func isSelfIssued(cert *x509.Certificate) bool { return namesIssuer(cert, cert) }
