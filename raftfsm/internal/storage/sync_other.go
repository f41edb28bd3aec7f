//go:build !linux

package storage

// syncData makes a file's contents durable. On macOS os.File.Sync issues F_FULLFSYNC,
// which unlike fsync also flushes the drive's cache.
func syncData(f diskFile) error { return f.Sync() }
