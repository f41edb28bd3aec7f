package textfile

import (
	"errors"
	"slices"
	"strings"
)

// ErrNotOneLine means that a password file has no password, or several.
var ErrNotOneLine = errors.New("the file must contain the password on a single line")

// ReadPassword reads a file that has a password on a single line. Blank lines are ignored, but
// spaces on the password's line belong to it.
func ReadPassword(path string) (string, error) {
	content, err := Read(path)
	if err != nil {
		return "", err
	}
	lines := strings.FieldsFunc(string(content), func(r rune) bool { return r == '\r' || r == '\n' })
	if len(lines) > 1 {
		lines = slices.DeleteFunc(lines, func(line string) bool { return strings.TrimSpace(line) == "" })
	}
	if len(lines) != 1 {
		return "", ErrNotOneLine
	}
	return lines[0], nil
}
