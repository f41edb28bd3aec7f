package certs

import (
	"errors"

	"coordd/raftfsm/peer"
	"coordd/server/internal/settings"
)

// SecretAuth sets up peer authentication from the lines of a secret file.
func SecretAuth(lines []string) (*peer.Proof, error) {
	secrets := settings.WithoutComments(lines)
	if len(secrets) == 0 {
		return nil, errors.New("there are only comments: add a secret on a line of its own")
	}
	return peer.SecretProof(secrets)
}
