// Package stored keeps data directories that releases have written, so that tests need not compile those releases.
//
// A directory is a tar.zst file, which also holds what its test knows about the data. Run the test with
// -write-directories to have the release write the file again.
package stored

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/klauspost/compress/zstd"
)

var rewrite = flag.Bool("write-directories", false, "have the releases write the stored data directories of the tests that run")

// notesFile is beside the node's files in the archive.
const notesFile = "notes.json"

// window reaches across preallocated segments, so that the journal's copies of entries take no space.
const window = 64 << 20

// Unpack creates the data directory dir from file, and returns the notes that were stored with it.
// With -write-directories it first replaces file by the results of write, whose node must have exited.
func Unpack[Notes any](t *testing.T, file, dir string, write func() (dir string, notes Notes)) (notes Notes) {
	t.Helper()
	if *rewrite {
		written, notes := write()
		if err := pack(file, written, notes); err != nil {
			t.Fatal(err)
		}
	}
	if err := unpack(file, dir, &notes); err != nil {
		t.Fatalf("%v; -write-directories writes the file", err)
	}
	return notes
}

func pack(file, dir string, notes any) error {
	text, err := json.Marshal(notes)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, notesFile), text, 0o644); err != nil {
		return err
	}
	// The ballast only reserves disk space, and a node creates it again.
	if err := os.Remove(filepath.Join(dir, "ballast")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var packed bytes.Buffer
	compressor, err := zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithWindowSize(window))
	if err != nil {
		return err
	}
	archive := tar.NewWriter(compressor)
	if err := errors.Join(archive.AddFS(os.DirFS(dir)), archive.Close(), compressor.Close()); err != nil {
		return err
	}
	return writeSparse(file, packed.Bytes())
}

func unpack(file, dir string, notes any) error {
	packed, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	decompressor, err := zstd.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	defer decompressor.Close()
	archive := tar.NewReader(decompressor)
	for {
		header, err := archive.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		content := make([]byte, header.Size)
		if _, err := io.ReadFull(archive, content); err != nil {
			return err
		}
		switch path := filepath.Join(dir, header.Name); {
		case header.Name == notesFile:
			err = json.Unmarshal(content, notes)
		case header.Typeflag == tar.TypeDir:
			err = os.MkdirAll(path, 0o700)
		default:
			err = writeSparse(path, content)
		}
		if err != nil {
			return err
		}
	}
}

// writeSparse creates a file and its directory. It leaves a hole for the zeros at the end, which are most of a segment.
func writeSparse(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(path, bytes.TrimRight(content, "\x00"), 0o644); err != nil {
		return err
	}
	return os.Truncate(path, int64(len(content)))
}
