// Package pemfile reads certificates and private keys from PEM files.
//
// encoding/pem and x509.CertPool pass over whatever they cannot decode, so a bundle can lose a CA
// without notice. Here a damaged file is an error, and an intact entry that cannot be used is
// reported to the caller. Both name the file and the cause.
package pemfile

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// block is the part of a file between a BEGIN marker and its END marker.
type block struct {
	label    string
	body     string // not yet decoded
	position string // the file and the line of its first marker
	headless bool   // it has only an END marker, as when the BEGIN line is commented out
}

var (
	marker  = regexp.MustCompile(`-----(BEGIN|END) ([A-Z0-9 #]+)-----`)
	headers = regexp.MustCompile(`^(\s*.*:.*)+`) // as for encoding/pem, the first lines that have a colon
)

// splitBlocks finds the blocks in a file's content. With an error it returns those before the damage.
//
// Outside a block, a marker that follows other text on its line is a comment. It may directly follow
// an END marker, because cat joins a file that lacks a final newline to the next.
func splitBlocks(path string, content []byte) ([]block, error) {
	text := asciiText(content)
	var blocks []block
	var open *block
	line, previousEnd := 1, 0
	for _, match := range marker.FindAllStringSubmatchIndex(text, -1) {
		between := text[previousEnd:match[0]]
		line += strings.Count(between, "\n")
		previousEnd = match[1]
		position := fmt.Sprintf("%s, line %d", path, line)
		isBegin, label := text[match[2]:match[3]] == "BEGIN", text[match[4]:match[5]]
		followsText := strings.TrimSpace(between[strings.LastIndex(between, "\n")+1:]) != ""
		switch {
		case open == nil && followsText:
		case open == nil && isBegin:
			open = &block{label: label, position: position}
		case open == nil:
			blocks = append(blocks, block{label: label, position: position, headless: true})
		case isBegin || label != open.label:
			return blocks, open.unterminated()
		default:
			open.body = between
			blocks = append(blocks, *open)
			open = nil
		}
	}
	if open != nil {
		return blocks, open.unterminated()
	}
	return blocks, nil
}

// asciiText returns the ASCII characters of content, with Unix line endings. PEM needs no others,
// so this reads UTF-8 and UTF-16, with byte order marks, even if cat has joined them in one file.
func asciiText(content []byte) string {
	ascii := slices.DeleteFunc(slices.Clone(content), func(b byte) bool { return b == 0 || b >= 0x80 })
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(ascii))
}

// containsDERCertificate reports whether content has the two nested SEQUENCE headers with which a
// binary certificate begins.
func containsDERCertificate(content []byte) bool {
	for {
		_, rest, found := bytes.Cut(content, []byte{0x30, 0x82})
		if !found || len(rest) < 4 {
			return false
		}
		if rest[2] == 0x30 && (rest[3] == 0x81 || rest[3] == 0x82) {
			return true
		}
		content = rest
	}
}

func (b *block) unterminated() error {
	return b.errorf("BEGIN %s has no END line: the file is truncated or damaged", b.label)
}

func (b *block) decode() ([]byte, error) {
	encoded := strings.Fields(headers.ReplaceAllString(b.body, ""))
	der, err := base64.StdEncoding.DecodeString(strings.Join(encoded, ""))
	if err != nil {
		return nil, b.errorf("the %s is damaged: %w", b.label, err)
	}
	return der, nil
}

func (b *block) errorf(format string, args ...any) error {
	return fmt.Errorf("%s: %w", b.position, fmt.Errorf(format, args...))
}
