package varint

import (
	"encoding/binary"
	"testing"
)

func TestEveryTruncationIsMalformed(t *testing.T) {
	message := AppendBytes(binary.AppendUvarint(nil, 300), "text")
	for n := range len(message) + 1 {
		r := Reader{Rest: message[:n]}
		number, text := r.Uint(), r.Text()
		if whole := n == len(message); whole != (r.Err == nil) || r.More() || whole && (number != 300 || text != "text") {
			t.Errorf("%d of %d bytes: read %d and %q, error %v", n, len(message), number, text, r.Err)
		}
	}
}
