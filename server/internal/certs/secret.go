package certs

import (
	"crypto/x509"
	"errors"
	"sync"

	"coordd/raftfsm/peer"
	"coordd/server/internal/settings"
)

var errCommentAsSecret = errors.New("the other node runs an older coordd that uses the comment on the first line of its secret file as the secret: " +
	"move the comment below the secret and restart that node (see SECURITY.md)")

// SecretAuth sets up peer authentication from the lines of a secret file. A peer
// that signs with the leading comment is refused with an error that says so.
func SecretAuth(lines []string) (*peer.Proof, error) {
	secrets := settings.WithoutComments(lines)
	if len(secrets) == 0 {
		return nil, errors.New("there are only comments: add a secret on a line of its own")
	}
	auth, err := peer.SecretProof(secrets)
	if err != nil || secrets[0] == lines[0] {
		return auth, err
	}
	commentAuth := sync.OnceValues(func() (*peer.Proof, error) { return peer.SecretProof(lines[:1]) })
	return &peer.Proof{Certificate: auth.Certificate, Verify: func(chain []*x509.Certificate) error {
		refusal := auth.Verify(chain)
		if refusal == nil {
			return nil
		}
		if comment, err := commentAuth(); err == nil && comment.Verify(chain) == nil {
			return errCommentAsSecret
		}
		return refusal
	}}, nil
}
