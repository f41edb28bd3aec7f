package storage

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"
)

// What is read ahead is what a file gives itself, at any place and of any size.
func TestReadAhead(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	text := make([]byte, 3*readAheadSize+77)
	for i := range text {
		text[i] = byte(r.Uint32())
	}
	file := bytes.NewReader(text)
	ahead := &readAhead{file: file}
	for range 5000 {
		size := r.IntN(100)
		if r.IntN(10) == 0 {
			size = r.IntN(2 * readAheadSize)
		}
		at := int64(r.IntN(len(text) + 100))
		got, want := make([]byte, size), make([]byte, size)
		n, err := ahead.ReadAt(got, at)
		wantN, wantErr := file.ReadAt(want, at)
		if size == 0 {
			continue // any reader may say what it likes
		}
		if n != wantN || err != wantErr || !bytes.Equal(got, want) {
			t.Fatalf("%d bytes at %d: %d, %v; the file gives %d, %v", size, at, n, err, wantN, wantErr)
		}
	}
}

// countingReader counts how often a file is read.
type countingReader struct {
	io.ReaderAt
	reads int
}

func (c *countingReader) ReadAt(b []byte, at int64) (int, error) {
	c.reads++
	return c.ReaderAt.ReadAt(b, at)
}

// A walk through small entries takes few reads.
func TestReadAheadReadsSeldom(t *testing.T) {
	file := &countingReader{ReaderAt: bytes.NewReader(make([]byte, 4*readAheadSize))}
	ahead := &readAhead{file: file}
	for at := int64(0); at < 4*readAheadSize-8; at += 40 {
		if _, err := ahead.ReadAt(make([]byte, 8), at); err != nil {
			t.Fatal(err)
		}
	}
	if file.reads > 5 {
		t.Errorf("%d reads", file.reads)
	}
}
