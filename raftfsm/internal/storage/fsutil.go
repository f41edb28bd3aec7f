package storage

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// writeFileSynced replaces a file so that a crash leaves the old or the new one.
func writeFileSynced(path string, b []byte) error {
	tmp, err := os.OpenFile(path+".tmp", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = tmp.Write(b)
	if err == nil {
		err = tmp.Sync()
	}
	if err = errors.Join(err, tmp.Close()); err != nil {
		return err
	}
	return commitTemp(path)
}

// commitTemp durably renames path.tmp, which must be synced, to path.
func commitTemp(path string) error {
	if err := os.Rename(path+".tmp", path); err != nil {
		return err
	}
	return SyncPath(filepath.Dir(path))
}

// SyncPath syncs a file or a directory.
func SyncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// Exists reports false only if path is known not to exist.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
