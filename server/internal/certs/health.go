package certs

import (
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

// Health describes the certificate in use.
type Health struct {
	// Expiring is the first of its chain to expire. It is nil if the node has no TLS files.
	Expiring *x509.Certificate
	// Problem is why others refuse it, or else why the latest files are not in use. It may be nil.
	Problem error
}

// Health verifies the certificate in use.
func (c *Files) Health() (h Health) {
	current := c.current.Load()
	if current == nil {
		return h
	}
	h.Expiring, h.Problem = current.verify(c.forPeers)
	if rejected := c.rejected.Load(); h.Problem == nil && rejected != nil {
		h.Problem = fmt.Errorf("the changed TLS files are not in use: %w", rejected.err)
	}
	return h
}

// verify checks the certificate as peers will. Which CAs the clients trust is unknown, so for them it checks only the dates.
func (c *credentials) verify(forPeers bool) (expiring *x509.Certificate, err error) {
	leaf := c.own.Leaf
	switch now := time.Now(); {
	case now.After(leaf.NotAfter):
		return leaf, fmt.Errorf("tls-cert-file expired at %s", leaf.NotAfter.Format(time.RFC3339))
	case now.Before(leaf.NotBefore):
		return leaf, fmt.Errorf("tls-cert-file is not valid before %s", leaf.NotBefore.Format(time.RFC3339))
	case !forPeers:
		return leaf, nil
	}
	presented, err := x509.ParseCertificates(slices.Concat(c.own.Certificate...))
	if err != nil {
		return leaf, fmt.Errorf("other nodes would refuse tls-cert-file: %w", err)
	}
	chains, err := verifyPeer(presented, c.cas)
	if err != nil {
		return leaf, fmt.Errorf("other nodes would refuse tls-cert-file, which must include its intermediates and lead to a trusted CA: %w", err)
	}
	byExpiry := func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
	var firstOfEach []*x509.Certificate
	for _, chain := range chains {
		firstOfEach = append(firstOfEach, slices.MinFunc(chain, byExpiry))
	}
	return slices.MaxFunc(firstOfEach, byExpiry), nil
}
