package settings

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"coordd/internal/textfile"
)

// readSecretLines returns the non-empty lines of a secret file. The bytes that
// older nodes derive their key from are kept: a UTF-8 byte order mark, which
// peer.SecretProof handles, and a single line in any encoding.
func readSecretLines(path string) ([]string, error) {
	content, err := os.ReadFile(path)
	if raw := textfile.Lines(content); len(raw) <= 1 {
		return raw, err
	}
	return textfile.Lines([]byte(textfile.DecodeUTF16(content))), err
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
