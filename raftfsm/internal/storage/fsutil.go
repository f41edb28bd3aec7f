package storage

import (
	"errors"
	"io/fs"
	"os"

	"coordd/internal/atomicfile"
)

// writeFileSynced replaces a file so that a crash leaves the old or the new one.
func writeFileSynced(path string, b []byte) error {
	return replaceFile(path, func(f *os.File) error {
		_, err := f.Write(b)
		return err
	})
}

// replaceFile is atomicfile.Replace with a fixed temporary name, so that crashes do not pile up files.
func replaceFile(path string, write func(*os.File) error) error {
	tmp, err := os.OpenFile(path+".tmp", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return atomicfile.Commit(tmp, path, write)
}

// Exists reports false only if path is known not to exist.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
