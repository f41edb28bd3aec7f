package certs

import (
	"crypto/x509"
	"slices"
	"testing"

	"coordd/raftfsm/peer"
)

func TestCommentDoesNotAuthenticate(t *testing.T) {
	t.Parallel()
	const comment, secret = "# the cluster secret", "0123456789abcdef"
	auth, err := SecretAuth([]string{comment, secret})
	if err != nil {
		t.Fatal(err)
	}
	verify := func(other *peer.Proof, err error) error {
		if err != nil {
			t.Fatal(err)
		}
		own, _ := other.Certificate()
		chain, err := x509.ParseCertificates(slices.Concat(own.Certificate...))
		if err != nil {
			t.Fatal(err)
		}
		return auth.Verify(chain)
	}
	if verify(SecretAuth([]string{comment, "fedcba9876543210"})) == nil {
		t.Error("accepted a peer with the same comment and another secret")
	}
	if verify(peer.SecretProof([]string{comment})) == nil {
		t.Error("accepted a peer that signs with the comment")
	}
	if err := verify(peer.SecretProof([]string{secret})); err != nil {
		t.Errorf("peer that signs with the secret: %v", err)
	}
	if _, err := SecretAuth([]string{comment}); err == nil {
		t.Error("accepted a file with only a comment")
	}
}
