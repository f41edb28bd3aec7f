package rdb

import (
	"fmt"
	"io"
)

// FileWriter writes an RDB file. The first write error is kept and returned by Key and Close.
type FileWriter struct {
	w      writer
	out    io.Writer
	target Target
	key    string // of the value being written
	db     int
	part   bool // no header and no checksum
	sum    uint64
	err    error
}

// NewFileWriter starts a file. The header states the version, so find that with a first
// pass that is discarded: see Version.
func NewFileWriter(out io.Writer, target Target, version int) *FileWriter {
	f := &FileWriter{out: out, target: target, db: -1}
	f.w = writer{file: f, version: oldestFileVersion, backLength: target.backLength, buf: fmt.Appendf(nil, "REDIS%04d", version)}
	if version == valkeyVersion {
		f.w.buf = []byte(valkeyMagic)
	}
	return f
}

// NewPartWriter starts a series of records that Write can add to a file.
func NewPartWriter(out io.Writer, target Target) *FileWriter {
	f := NewFileWriter(out, target, 0)
	f.w.buf, f.part = nil, true
	return f
}

// Write adds the output of a NewPartWriter. Version does not cover it.
func (f *FileWriter) Write(records []byte) (int, error) {
	f.w.buf, f.db = append(f.w.buf, records...), -1
	f.flush()
	return len(records), f.err
}

// Version returns the oldest RDB version that holds what has been written.
func (f *FileWriter) Version() int { return int(f.w.version) }

// Aux writes a property of the file.
func (f *FileWriter) Aux(name, value string) {
	f.w.byte(opAux)
	f.w.strings([]string{name, value})
}

// Function writes a library, and reports false if the target has no functions.
func (f *FileWriter) Function(source string) bool {
	if f.target.lacks(usualVersion) {
		return false
	}
	f.w.require(usualVersion)
	f.w.byte(functionForm)
	f.w.string(source)
	return true
}

// Key writes a key, whose deadline is in Unix milliseconds or 0. What the target cannot
// hold is removed from v and described in lost.
func (f *FileWriter) Key(db int, key string, v *Value, deadline int64) (lost []string, err error) {
	w := &f.w
	if db != f.db {
		w.byte(opSelectDB)
		w.length(uint64(db))
	}
	if deadline != 0 {
		w.byte(opExpireMillis)
		w.fixed(uint64(deadline))
	}
	f.db, f.key = db, key
	switch lost = f.target.fit(v); {
	case len(v.Deadlines) > 0 && f.target.version == valkeyVersion:
		w.valkeyHash(v)
	case v.Kind == StreamKind && f.target.lacks(usualVersion):
		w.begin(stream1Form)
		w.stream(v.Stream, stream1Form)
	default:
		w.value(v)
	}
	return lost, f.err
}

// Close ends a part, or a file with its checksum.
func (f *FileWriter) Close() error {
	if !f.part {
		f.w.byte(opEOF)
		f.w.fixed(extendChecksum(f.sum, f.w.buf))
	}
	f.flush()
	return f.err
}

func (f *FileWriter) flush() {
	if !f.part {
		f.sum = extendChecksum(f.sum, f.w.buf)
	}
	if f.err == nil {
		_, f.err = f.out.Write(f.w.buf)
	}
	f.w.buf = f.w.buf[:0]
}
