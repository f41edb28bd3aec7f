package backup

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"slices"
	"strings"
)

const (
	magic         = "COORDDBK"
	formatVersion = 1
	maxFrame      = 1 << 20 // bytes of payload
	wordSize      = 4       // bytes of a version, length or checksum
)

// Reasons for which a file is refused.
var (
	ErrNotBackup = errors.New("not a coordd backup")
	ErrVersion   = errors.New("the backup needs a newer version of coordd")
	ErrTruncated = errors.New("the backup is truncated")
	ErrCorrupt   = errors.New("the backup is corrupt")
)

func newChecksum() hash.Hash32 { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) }

// frameWriter writes the outer layer of the format.
type frameWriter struct {
	w   io.Writer
	sum hash.Hash32
	buf []byte // between frames, what precedes the next one
}

func newFrameWriter(w io.Writer) *frameWriter {
	return &frameWriter{w, newChecksum(), binary.BigEndian.AppendUint32([]byte(magic), formatVersion)}
}

func (f *frameWriter) frame(payload []byte) error {
	b := append(binary.BigEndian.AppendUint32(f.buf, uint32(len(payload))), payload...)
	f.sum.Write(b)
	b = f.sum.Sum(b)
	f.buf = b[:0]
	_, err := f.w.Write(b)
	return err
}

// Write implements io.Writer.
func (f *frameWriter) Write(p []byte) (n int, err error) {
	for payload := range slices.Chunk(p, maxFrame) {
		if err := f.frame(payload); err != nil {
			return n, err
		}
		n += len(payload)
	}
	return n, nil
}

// frameReader returns the payloads of frames, each only after verifying it.
type frameReader struct {
	r      io.Reader
	sum    hash.Hash32
	offset int64
	buf    []byte
	unread []byte // of the current payload
	err    error  // sticky; io.EOF after the last frame
}

func newFrameReader(r io.Reader) (*frameReader, error) {
	f := &frameReader{r: r, sum: newChecksum()}
	start, err := f.take(len(magic) + wordSize)
	switch text := string(start[:min(len(start), len(magic))]); {
	case strings.HasPrefix(text, "REDIS"), strings.HasPrefix(text, "VALKEY"):
		return nil, fmt.Errorf("%w: it is an RDB file, which coordd import loads", ErrNotBackup)
	case !strings.HasPrefix(magic, text):
		return nil, ErrNotBackup
	case err != nil:
		return nil, err
	}
	if v := binary.BigEndian.Uint32(start[len(magic):]); v > formatVersion {
		return nil, fmt.Errorf("%w: it has format %d, and this binary reads %d", ErrVersion, v, formatVersion)
	}
	f.sum.Write(start)
	return f, nil
}

// take reads n bytes, which are valid until the next call. The buffer grows as they arrive.
func (f *frameReader) take(n int) ([]byte, error) {
	f.buf = f.buf[:0]
	for len(f.buf) < n {
		f.buf = slices.Grow(f.buf, 1)
		got, err := io.ReadFull(f.r, f.buf[len(f.buf):min(n, cap(f.buf))])
		f.buf = f.buf[:len(f.buf)+got]
		f.offset += int64(got)
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			err = fmt.Errorf("%w after %d bytes", ErrTruncated, f.offset)
		}
		if err != nil {
			return f.buf, err
		}
	}
	return f.buf, nil
}

// next returns the next payload, or io.EOF at the proper end of the file.
func (f *frameReader) next() ([]byte, error) {
	at := f.offset
	b, err := f.take(wordSize)
	if err != nil {
		return nil, err
	}
	f.sum.Write(b)
	size := binary.BigEndian.Uint32(b)
	if size > maxFrame {
		return nil, fmt.Errorf("%w: invalid frame length at byte %d", ErrCorrupt, at)
	}
	if b, err = f.take(int(size) + wordSize); err != nil {
		return nil, err
	}
	f.sum.Write(b[:size])
	if binary.BigEndian.Uint32(b[size:]) != f.sum.Sum32() {
		return nil, fmt.Errorf("%w: checksum mismatch in the frame at byte %d", ErrCorrupt, at)
	}
	if size > 0 {
		return b[:size], nil
	}
	if _, err := io.ReadFull(f.r, b[:1]); err != nil {
		return nil, err
	}
	return nil, fmt.Errorf("%w: data follows its end at byte %d", ErrCorrupt, f.offset)
}

// Read implements io.Reader.
func (f *frameReader) Read(p []byte) (int, error) {
	if len(f.unread) == 0 && f.err == nil {
		f.unread, f.err = f.next()
	}
	n := copy(p, f.unread)
	f.unread = f.unread[n:]
	return n, f.err
}
