package certs

import (
	"cmp"
	"crypto/x509"
	"fmt"
)

// Health describes the certificate in use.
type Health struct {
	// Expiring is the first of its chain to expire. It is nil if the node has no TLS files.
	Expiring *x509.Certificate
	// Problem is why others refuse it, or else why the latest files are not in use. It may be nil.
	Problem error
}

// Health checks the certificate in use, and adds what the peers last said of it.
func (c *Files) Health() (h Health) {
	current := c.current.Load()
	if current == nil {
		return h
	}
	h.Expiring, h.Problem = c.checkInUse(current)
	if rejected := c.rejected.Load(); h.Problem == nil && rejected != nil {
		h.Problem = fmt.Errorf("the changed TLS files are not in use: %w", rejected.err)
	}
	return h
}

// checkInUse is credentials.check, with the errors of the latest handshakes.
func (c *Files) checkInUse(current *credentials) (expiring *x509.Certificate, err error) {
	expiring, err = current.check()
	return expiring, cmp.Or(err, c.handshakes.problem())
}
