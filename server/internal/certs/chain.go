package certs

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"coordd/internal/pemfile"
)

// chain is the node's certificate, followed by each issuer that the node has.
type chain []*x509.Certificate

// extended follows the links from the top of c, in whatever order the issuers are. Of several paths
// it takes the best, as a client would. It takes no issuer from cas once it has reached one of them.
func (c chain) extended(presented, cas []*x509.Certificate, now time.Time) chain {
	if isRoot(c.top()) {
		return c
	}
	issuers := presented
	if !c.reaches(cas) {
		issuers = slices.Concat(presented, cas)
	}
	best := c
	for _, issuer := range issuers {
		if c.has(issuer) || !hasSigned(issuer, c.top()) {
			continue
		}
		path := append(slices.Clip(c), issuer).extended(presented, cas, now)
		if len(best) == len(c) || path.isBetter(best, cas, now) {
			best = path
		}
	}
	return best
}

// isBetter prefers a chain that reaches one of cas, then one with valid dates, then one that ends in a root,
// and then the one that lasts longer.
func (c chain) isBetter(other chain, cas []*x509.Certificate, now time.Time) bool {
	isValid := c.checkDates(now) == nil
	switch {
	case c.reaches(cas) != other.reaches(cas):
		return c.reaches(cas)
	case isValid != (other.checkDates(now) == nil):
		return isValid
	case isRoot(c.top()) != isRoot(other.top()):
		return isRoot(c.top())
	}
	return c.expiring().NotAfter.After(other.expiring().NotAfter)
}

func (c chain) top() *x509.Certificate { return c[len(c)-1] }

func (c chain) has(cert *x509.Certificate) bool { return slices.ContainsFunc(c, cert.Equal) }

func (c chain) reaches(cas []*x509.Certificate) bool { return slices.ContainsFunc(cas, c.has) }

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
// continue it: one has the name of the next issuer but not its key, or neither they nor cas have signed the leaf.
// Any other chain may work, since clients may trust its last issuer, and ignore spare certificates.
func (c chain) checkLinks(presented, cas []*x509.Certificate) error {
	top := c.top()
	signers := slices.DeleteFunc(slices.Clone(cas), func(ca *x509.Certificate) bool { return !hasSigned(ca, top) })
	if isRoot(top) || slices.ContainsFunc(signers, isRoot) {
		return nil
	}
	for _, cert := range presented {
		switch {
		case c.has(cert):
		case isNamedIssuer(cert, top):
			return fmt.Errorf("tls-cert-file has the wrong intermediates: its %q has another key than the one that signed %q, or is not a CA", cert.Subject, top.Subject)
		case len(c) == 1 && len(signers) == 0 && !slices.ContainsFunc(cas, top.Equal):
			return fmt.Errorf("tls-cert-file has the wrong intermediates: %q was signed by %q, not by the %q in the file", top.Subject, top.Issuer, cert.Subject)
		}
	}
	return nil
}

// validRoots verifies no signatures, since an operating system's bundle has over a hundred roots.
func validRoots(cas []*x509.Certificate, now time.Time) []*x509.Certificate {
	return slices.DeleteFunc(slices.Clone(cas), func(ca *x509.Certificate) bool { return !pemfile.IsSelfIssued(ca) || !isValidAt(ca, now) })
}

func isRoot(cert *x509.Certificate) bool {
	return pemfile.IsSelfIssued(cert) && isValidSignature(cert.CheckSignature(cert.SignatureAlgorithm, cert.RawTBSCertificate, cert.Signature))
}

func isValidAt(cert *x509.Certificate, now time.Time) bool {
	return !now.Before(cert.NotBefore) && !now.After(cert.NotAfter)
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
