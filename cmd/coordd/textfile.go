package main

import (
	"encoding/binary"
	"os"
	"strings"
	"unicode/utf16"
)

const utf8BOM = "\uFEFF"

// readText reads a file that a user may have saved with any editor.
func readText(path string) ([]byte, error) {
	content, err := os.ReadFile(path)
	text := strings.TrimPrefix(decodeUTF16(content), utf8BOM)
	if !strings.Contains(text, "\n") { // CR line endings would make it one long line
		text = strings.ReplaceAll(text, "\r", "\n")
	}
	return []byte(text), err
}

// decodeUTF16 converts content that starts with a UTF-16 byte order mark, as
// Windows PowerShell writes it, to UTF-8. Other content is returned as it is.
func decodeUTF16(content []byte) string {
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
