// Package textfile reads text, password and PEM files in the encodings that editors produce, and
// replaces files atomically.
package textfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"coordd/internal/atomicfile"
)

// Read reads a file that a user may have saved with any editor.
func Read(path string) ([]byte, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	text, err := Decode(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

// Decode is ToUTF8, and also converts the line endings of a file that has only CR.
func Decode(content []byte) ([]byte, error) {
	text, err := ToUTF8(content)
	if !bytes.Contains(text, []byte("\n")) {
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	return text, err
}

// ToUTF8 removes a byte order mark, and converts UTF-16 that has one. All other bytes stay as they
// are, since a password need not be text.
func ToUTF8(content []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), content)
	if replacement := []byte("\uFFFD"); bytes.Count(text, replacement) > bytes.Count(content, replacement) {
		return nil, errors.New("it has the byte order mark of UTF-16, but is not valid UTF-16: save it as UTF-8")
	}
	return text, err
}

// Replace replaces a file's content atomically and durably, and keeps its mode.
func Replace(path, content string) error {
	return atomicfile.Replace(path, func(f *os.File) error {
		_, err := f.WriteString(content)
		if info, missing := os.Stat(path); err == nil && missing == nil {
			err = f.Chmod(info.Mode().Perm())
		}
		return err
	})
}

// WriteJSON is Replace with an indented JSON value.
func WriteJSON(path string, value any) error {
	content, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return err
	}
	return Replace(path, string(content)+"\n")
}

// Lines returns the trimmed, non-empty lines of text.
func Lines(text []byte) []string {
	var all []string
	for line := range bytes.Lines(text) {
		if line = bytes.TrimSpace(line); len(line) > 0 {
			all = append(all, string(line))
		}
	}
	return all
}
