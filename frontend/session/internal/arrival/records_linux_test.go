package arrival

import (
	"strings"
	"testing"
)

func TestReadsStopAtRecordBoundaries(t *testing.T) {
	records := []string{"\x17\x03\x03\x00\x02ab", "\x17\x03\x03\x00\x00", "\x17\x03\x03\x01\x01" + strings.Repeat("c", 257), "\x15\x03\x03\x00\x01d"}
	stream := strings.Join(records, "")
	for size := 1; size <= len(stream); size++ {
		var r recordReader
		source, buf, left := strings.NewReader(stream), make([]byte, size), len(stream)
		for _, want := range records {
			for want != "" {
				n, err := r.read(buf, source.Read)
				left -= n
				if err != nil || n == 0 || !strings.HasPrefix(want, string(buf[:n])) || r.buffered.Load() != (left > source.Len()) {
					t.Fatalf("buffer of %d: read %q of %q, buffered %v, error %v", size, buf[:n], want, r.buffered.Load(), err)
				}
				want = want[n:]
			}
		}
	}
}
