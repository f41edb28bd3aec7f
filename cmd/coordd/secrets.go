package main

import (
	"crypto/x509"
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"coordd/raftfsm/peer"
)

// readSecretLines returns the non-empty lines of a secret file. The bytes that
// older nodes derive their key from are kept: a UTF-8 byte order mark, which
// peer.SecretProof handles, and a single line in any encoding.
func readSecretLines(path string) ([]string, error) {
	content, err := os.ReadFile(path)
	if raw := lines(content); len(raw) <= 1 {
		return raw, err
	}
	return lines([]byte(decodeUTF16(content))), err
}

// commentLine matches lines that unrelated files have in common: comments and PEM
// boundaries. ";" and "//" need a space in the line, as random text can start so.
var commentLine = regexp.MustCompile(`^\x{FEFF}?[\s\pZ]*($|#|(;|//).*\s|-----(BEGIN|END) )`)

// withoutComments returns the secrets among the lines of a secret file. A single
// word that is the whole file is a secret even if it starts with "#", because
// password generators produce those.
func withoutComments(lines []string) []string {
	if len(lines) == 1 && !strings.ContainsFunc(lines[0], unicode.IsSpace) && strings.ContainsFunc(lines[0], unicode.IsLetter) {
		return lines
	}
	return slices.DeleteFunc(slices.Clone(lines), commentLine.MatchString)
}

var errCommentAsSecret = errors.New("the other node runs an older coordd that uses the comment on the first line of its secret file as the secret: " +
	"move the comment below the secret and restart that node (see SECURITY.md)")

// secretAuth sets up peer authentication from the lines of a secret file. A peer
// that signs with the leading comment is refused with an error that says so.
func secretAuth(lines []string) (*peer.Proof, error) {
	secrets := withoutComments(lines)
	if len(secrets) == 0 {
		return nil, errors.New("there are only comments: add a secret on a line of its own")
	}
	auth, err := peer.SecretProof(secrets)
	if err != nil || secrets[0] == lines[0] {
		return auth, err
	}
	commentAuth := sync.OnceValues(func() (*peer.Proof, error) { return peer.SecretProof(lines[:1]) })
	return &peer.Proof{Certificate: auth.Certificate, Verify: func(shown []*x509.Certificate) error {
		refusal := auth.Verify(shown)
		if refusal == nil {
			return nil
		}
		if comment, err := commentAuth(); err == nil && comment.Verify(shown) == nil {
			return errCommentAsSecret
		}
		return refusal
	}}, nil
}
