// Package textfile reads text files in the encodings that editors produce, and replaces
// files atomically.
package textfile

import (
	"bytes"
	"encoding/binary"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf16"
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

// Replace replaces a file's content atomically and durably.
func Replace(path, content string) (err error) {
	mode := fs.FileMode(0o600)
	if info, err := os.Stat(path); err == nil {
		mode = info.Mode().Perm()
	}
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".new-*")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = f.Close()
			_ = os.Remove(f.Name())
		}
	}()
	for _, step := range []func() error{
		func() error { _, err := f.WriteString(content); return err },
		func() error { return f.Chmod(mode) },
		f.Sync, f.Close,
		func() error { return os.Rename(f.Name(), path) },
		func() error { return syncDir(filepath.Dir(path)) },
	} {
		if err = step(); err != nil {
			return err
		}
	}
	return nil
}

// syncDir makes a rename in the directory durable.
func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	return dir.Sync()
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
