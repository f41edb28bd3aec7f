// Package textfile reads text files in the encodings that editors produce, and replaces
// files atomically.
package textfile

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"os"
	"strings"
	"unicode/utf16"

	"coordd/internal/atomicfile"
)

const utf8BOM = "\uFEFF"

// Read reads a file that a user may have saved with any editor.
func Read(path string) ([]byte, error) {
	content, err := os.ReadFile(path)
	return []byte(Decode(content)), err
}

// Decode returns content as UTF-8 without a byte order mark.
func Decode(content []byte) string {
	text := strings.TrimPrefix(DecodeUTF16(content), utf8BOM)
	if !strings.Contains(text, "\n") { // CR line endings would make it one long line
		text = strings.ReplaceAll(text, "\r", "\n")
	}
	return text
}

// DecodeUTF16 converts content that starts with a UTF-16 byte order mark, as
// Windows PowerShell writes it, to UTF-8. Other content is returned as it is.
func DecodeUTF16(content []byte) string {
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if len(content) == 0 || len(content)%2 != 0 || order.Uint16(content) != 0xFEFF {
			continue
		}
		var units []uint16
		for i := 2; i < len(content); i += 2 {
			units = append(units, order.Uint16(content[i:]))
		}
		return string(utf16.Decode(units))
	}
	return string(content)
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
