// Package atomicfile replaces files so that a failure leaves the old content.
package atomicfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// TempInfix follows the final name in the name of a file that is still being written.
const TempInfix = ".partial-"

// Write is Replace, but follows a symbolic link and refuses to replace anything but a regular file.
func Write(path string, write func(*os.File) error) error {
	if info, err := os.Stat(path); err == nil {
		if !info.Mode().IsRegular() {
			return fmt.Errorf("cannot write %s: it is not a regular file", path)
		}
		if path, err = filepath.EvalSymlinks(path); err != nil {
			return err
		}
	}
	return Replace(path, write)
}

// Replace durably creates or replaces path once write has succeeded. The file starts with mode 0600.
func Replace(path string, write func(*os.File) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+TempInfix+"*")
	if err != nil {
		if e, ok := errors.AsType[*fs.PathError](err); ok {
			err = e.Err // without the temporary name
		}
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	return Commit(f, path, write)
}

// Commit is Replace through an empty temporary file in the same directory, which it closes.
func Commit(f *os.File, path string, write func(*os.File) error) (err error) {
	if err = write(f); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return Sync(filepath.Dir(path))
}

// Sync syncs a file or a directory.
func Sync(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
