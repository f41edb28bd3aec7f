package certs

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// chain is the node's certificate, followed by each issuer that the node has.
type chain []*x509.Certificate

// buildChain follows the links from leaf, in whatever order the issuers are. Of several versions
// of an issuer it takes the best, as a client would. It takes none from cas once it has reached one of them.
func buildChain(leaf *x509.Certificate, presented, cas []*x509.Certificate, now time.Time) chain {
	c := chain{leaf}
	for !isRoot(c.top()) {
		issuers := presented
		if !slices.ContainsFunc(cas, c.has) {
			issuers = slices.Concat(presented, cas)
		}
		var best *x509.Certificate
		for _, issuer := range issuers {
			if hasSigned(issuer, c.top()) && !c.has(issuer) && (best == nil || isBetter(issuer, best, now)) {
				best = issuer
			}
		}
		if best == nil {
			break
		}
		c = append(c, best)
	}
	return c
}

func (c chain) top() *x509.Certificate { return c[len(c)-1] }

func (c chain) has(cert *x509.Certificate) bool { return slices.ContainsFunc(c, cert.Equal) }

// expiring returns the certificate that expires first.
func (c chain) expiring() *x509.Certificate {
	return slices.MinFunc(c, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
}

func (c chain) checkDates(now time.Time) error {
	for i, cert := range c {
		name := "tls-cert-file"
		if i > 0 {
			name = fmt.Sprintf("%q in the chain of tls-cert-file", cert.Subject)
		}
		switch {
		case now.After(cert.NotAfter):
			return fmt.Errorf("%s expired at %s", name, cert.NotAfter.Format(time.RFC3339))
		case now.Before(cert.NotBefore):
			return fmt.Errorf("%s is not valid before %s", name, cert.NotBefore.Format(time.RFC3339))
		}
	}
	return nil
}

// checkLinks reports a chain that ends although the certificates presented with it were meant to
// continue it: none of them has signed the leaf, or one has the name of the next issuer but not its key.
// Any other chain may work, since clients may trust its last issuer, and ignore spare certificates.
func (c chain) checkLinks(presented, cas []*x509.Certificate) error {
	top := c.top()
	isAnchor := func(ca *x509.Certificate) bool { return c.has(ca) || hasSigned(ca, top) }
	if isRoot(top) || slices.ContainsFunc(cas, isAnchor) {
		return nil
	}
	for _, cert := range presented {
		switch {
		case c.has(cert):
		case isNamedIssuer(cert, top):
			return fmt.Errorf("tls-cert-file has the wrong intermediates: its %q has another key than the one that signed %q, or is not a CA", cert.Subject, top.Subject)
		case len(c) == 1:
			return fmt.Errorf("tls-cert-file has the wrong intermediates: %q was signed by %q, not by the %q in the file", top.Subject, top.Issuer, cert.Subject)
		}
	}
	return nil
}

func isRoot(cert *x509.Certificate) bool {
	isSelfIssued := bytes.Equal(cert.RawSubject, cert.RawIssuer)
	return isSelfIssued && isValidSignature(cert.CheckSignature(cert.SignatureAlgorithm, cert.RawTBSCertificate, cert.Signature))
}

func hasSigned(issuer, cert *x509.Certificate) bool {
	return isNamedIssuer(issuer, cert) && isValidSignature(cert.CheckSignatureFrom(issuer))
}

// isNamedIssuer compares the names as text, because clients accept another encoding of the same name.
func isNamedIssuer(issuer, cert *x509.Certificate) bool {
	return issuer.Subject.String() == cert.Issuer.String()
}

// isValidSignature also accepts the algorithms that Go does not verify, since clients may.
func isValidSignature(verification error) bool {
	_, isInsecure := errors.AsType[x509.InsecureAlgorithmError](verification)
	return verification == nil || isInsecure || errors.Is(verification, x509.ErrUnsupportedAlgorithm)
}

func isValidAt(cert *x509.Certificate, now time.Time) bool {
	return !now.Before(cert.NotBefore) && !now.After(cert.NotAfter)
}

// isBetter prefers a valid issuer, then a root, which ends the chain, and then the one that lasts longer.
func isBetter(a, b *x509.Certificate, now time.Time) bool {
	switch {
	case isValidAt(a, now) != isValidAt(b, now):
		return isValidAt(a, now)
	case isRoot(a) != isRoot(b):
		return isRoot(a)
	}
	return a.NotAfter.After(b.NotAfter)
}
