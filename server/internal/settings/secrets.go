package settings

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"coordd/internal/textfile"
)

// readSecretLines returns the non-empty lines of a secret file. All nodes must derive the same key from
// it, whatever their release. So only several lines of UTF-16 are decoded: any other file may be binary,
// and peer.SecretProof handles a UTF-8 byte order mark.
func readSecretLines(path string) ([]string, error) {
	content, err := os.ReadFile(path)
	raw := textfile.Lines(content)
	if len(raw) <= 1 || len(content)%2 != 0 || bytes.HasPrefix(content, []byte("\uFEFF")) {
		return raw, err
	}
	text, err := textfile.ToUTF8(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return textfile.Lines(text), nil
}

// commentLine matches lines that unrelated files have in common: comments and PEM
// boundaries. ";" and "//" need a space in the line, as random text can start so.
var commentLine = regexp.MustCompile(`^\x{FEFF}?[\s\pZ]*($|#|(;|//).*\s|-----(BEGIN|END) )`)

// WithoutComments returns the secrets among the lines of a secret file. A single
// word that is the whole file is a secret even if it starts with "#", because
// password generators produce those.
func WithoutComments(lines []string) []string {
	alphanumeric := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	if len(lines) == 1 && !strings.ContainsFunc(lines[0], unicode.IsSpace) && strings.ContainsFunc(lines[0], alphanumeric) {
		return lines
	}
	return slices.DeleteFunc(slices.Clone(lines), commentLine.MatchString)
}
