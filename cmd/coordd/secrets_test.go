package main

import (
	"crypto/x509"
	"errors"
	"slices"
	"testing"

	"coordd/raftfsm/peer"
)

func TestCommentsAreNotSecrets(t *testing.T) {
	for content, want := range map[string][]string{
		"# production\none\n  #two\nthree":      {"one", "three"},
		"\uFEFF# production\r\none\r\n":         {"one"},
		"\uFEFF\r\none":                         {"one"},
		"; a note\n// a note\n//Qx\n;Qx":        {"//Qx", ";Qx"},
		"-----BEGIN X-----\nk\n-----END X-----": {"k"},
		"\xff\xfe#\x00\n\x00k\x00\n\x00":        {"k"},
		"#generated!7\n":                        {"#generated!7"},
		"# put the secret here\n":               nil,
		"####################\n":                nil,
	} {
		s := mustParse(t, []string{"--cluster-secret-file", writeFile(t, "secret", content)})
		if got := withoutComments(s.Secrets); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", content, got, want)
		}
	}
}

func TestCommentDoesNotAuthenticate(t *testing.T) {
	t.Parallel()
	const comment, secret = "# the cluster secret", "0123456789abcdef"
	node, err := secretAuth([]string{comment, secret})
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
		return node.Verify(chain)
	}
	if verify(secretAuth([]string{comment, "fedcba9876543210"})) == nil {
		t.Error("accepted a peer with the same comment and another secret")
	}
	if err := verify(peer.SecretProof([]string{comment})); !errors.Is(err, errCommentAsSecret) {
		t.Errorf("peer that signs with the comment: %v", err)
	}
	if err := verify(peer.SecretProof([]string{secret})); err != nil {
		t.Errorf("peer that signs with the secret: %v", err)
	}
	if _, err := secretAuth([]string{comment}); err == nil {
		t.Error("accepted a file with only a comment")
	}
}
