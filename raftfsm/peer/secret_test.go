package peer

import (
	"crypto/ed25519"
	"crypto/x509"
	"slices"
	"testing"

	"coordd/internal/testing/short"
)

func chainOf(t *testing.T, p *Proof) []*x509.Certificate {
	t.Helper()
	own, _ := p.Certificate()
	chain, err := x509.ParseCertificates(slices.Concat(own.Certificate...))
	if err != nil {
		t.Fatal(err)
	}
	return chain
}

func TestSecretWithByteOrderMark(t *testing.T) {
	short.Skip(t)
	marked, plain := proofOf(t, "\uFEFF"+secretOne), proofOf(t, secretOne)
	chain := chainOf(t, marked)
	if plain.Verify(chain) != nil || marked.Verify(chainOf(t, plain)) != nil {
		t.Error("nodes with and without the mark refuse each other")
	}
	// An older node keeps the mark, and shows and checks one certificate.
	older, err := deriveKey("\uFEFF" + secretOne)
	if err != nil {
		t.Fatal(err)
	}
	if !signedBy(chain[0], older.Public().(ed25519.PublicKey)) || marked.Verify(chain[:1]) != nil {
		t.Error("not compatible with an older node that has the same file")
	}
}

func TestSecondCertificateMustBeForTheSameKey(t *testing.T) {
	member := proofOf(t, secretOne)
	if member.Verify(append(chainOf(t, proofOf(t, secretTwo)), chainOf(t, member)...)) == nil {
		t.Error("accepted a peer that appends a member's certificate to its own")
	}
}
