package raftfsm

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// copySparse copies a data directory without writing the trailing zeros that make
// up most of each preallocated WAL segment.
func copySparse(to, from string) error {
	zeroPage := make([]byte, 4096)
	return fs.WalkDir(os.DirFS(from), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		target := filepath.Join(to, name)
		if d.IsDir() {
			return os.MkdirAll(target, 0o777)
		}
		data, err := os.ReadFile(filepath.Join(from, name))
		if err != nil {
			return err
		}
		size := int64(len(data))
		for bytes.HasSuffix(data, zeroPage) {
			data = data[:len(data)-len(zeroPage)]
		}
		return errors.Join(os.WriteFile(target, data, 0o666), os.Truncate(target, size))
	})
}
