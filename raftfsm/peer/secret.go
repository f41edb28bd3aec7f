package peer

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"sync"
	"time"
)

// The bounds of secrets.
const (
	minSecret  = 16 // characters
	maxSecrets = 4  // the present one, and others while one takes over from another
)

// Every node makes the same key of the same secret. The two are part of that
// and never change. There is nothing to salt with that a newcomer would know,
// so the work must be: about 0.2 s of a core, and several times that without SHA instructions.
const (
	secretSalt   = "coordd cluster secret 1"
	secretRounds = 600_000 // OWASP's advice for PBKDF2 with HMAC-SHA256
)

// SecretProof makes proof of a secret that all nodes of a cluster share. A
// signing key is derived from it, with which the node signs a certificate for a
// key of its own that lives as long as the process; and it believes whatever a
// key of one of the secrets has signed. The secret itself never leaves the
// node, and to record a connection is of no use for another one.
//
// The first secret is the node's own; all are believed, so that a cluster can go
// from one to the next without a pause. Each has at least 16 characters, and
// should be random: whoever connects is shown a certificate, against which
// secrets can be tried elsewhere, at the cost of the derivation for each try.
// 128 random bits are out of reach, a sentence from a book is not.
//
// A secret with a leading byte order mark matches the same secret without it.
func SecretProof(secrets []string) (*Proof, error) {
	if len(secrets) == 0 || len(secrets) > maxSecrets {
		return nil, fmt.Errorf("%d secrets: expected 1 to %d", len(secrets), maxSecrets)
	}
	var forms []string
	for _, secret := range secrets {
		if len(secret) < minSecret {
			return nil, fmt.Errorf("a secret of %d characters is too easy to guess: use at least %d random characters", len(secret), minSecret)
		}
		forms = append(forms, secretForms(secret)...)
	}
	keys, errs := make([]ed25519.PrivateKey, len(forms)), make([]error, len(forms))
	var deriving sync.WaitGroup
	for i, form := range forms { // in parallel, since the node is down meanwhile
		deriving.Go(func() { keys[i], errs[i] = deriveKey(form) })
	}
	deriving.Wait()
	if err := cmp.Or(errs...); err != nil {
		return nil, err
	}
	own, err := signedLeaf(keys[:len(secretForms(secrets[0]))]...)
	if err != nil {
		return nil, err
	}
	return &Proof{
		Certificate: func() (*tls.Certificate, error) { return own, nil },
		Verify: func(shown []*x509.Certificate) error {
			signed := func(key ed25519.PrivateKey) bool { return certifiedBy(shown, key.Public().(ed25519.PublicKey)) }
			if !slices.ContainsFunc(keys, signed) {
				return errNotProven
			}
			return nil
		},
	}, nil
}

// secretForms returns the secret and, if it starts with a byte order mark, the
// secret without it. The marked form comes first: older nodes derive their key
// from it and check only the first certificate.
func secretForms(secret string) []string {
	if plain, marked := strings.CutPrefix(secret, "\uFEFF"); marked {
		return []string{secret, strings.TrimSpace(plain)}
	}
	return []string{secret}
}

func deriveKey(secret string) (ed25519.PrivateKey, error) {
	seed, err := pbkdf2.Key(sha256.New, secret, []byte(secretSalt), secretRounds, ed25519.SeedSize)
	if err != nil {
		return nil, err
	}
	return ed25519.NewKeyFromSeed(seed), nil
}

var errNotProven = errors.New("the peer's certificate was not signed with this cluster's secret")

// signedLeaf makes a key and one certificate for it per signer. The dates mean
// nothing: a node whose clock is wrong is a node all the same.
func signedLeaf(signers ...ed25519.PrivateKey) (*tls.Certificate, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 120))
	if err != nil {
		return nil, err
	}
	leaf := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: "coordd node"},
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC),
	}
	own := &tls.Certificate{PrivateKey: private}
	for _, signer := range signers {
		issuer := &x509.Certificate{Subject: pkix.Name{CommonName: "coordd cluster"}, PublicKey: signer.Public()}
		der, err := x509.CreateCertificate(rand.Reader, leaf, issuer, public, signer)
		if err != nil {
			return nil, err
		}
		own.Certificate = append(own.Certificate, der)
	}
	return own, nil
}

// certifiedBy reports whether key signed the peer's public key. The handshake
// proves possession only for the first certificate, so a second one counts only
// if it is for the same public key.
func certifiedBy(shown []*x509.Certificate, key ed25519.PublicKey) bool {
	return signedBy(shown[0], key) ||
		len(shown) == 2 && bytes.Equal(shown[0].RawSubjectPublicKeyInfo, shown[1].RawSubjectPublicKeyInfo) && signedBy(shown[1], key)
}

func signedBy(c *x509.Certificate, key ed25519.PublicKey) bool {
	return c.SignatureAlgorithm == x509.PureEd25519 && ed25519.Verify(key, c.RawTBSCertificate, c.Signature)
}
