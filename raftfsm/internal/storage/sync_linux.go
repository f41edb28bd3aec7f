package storage

import "golang.org/x/sys/unix"

// syncData makes a file's contents durable without flushing its timestamps.
func syncData(f diskFile) error {
	for {
		if err := unix.Fdatasync(int(f.Fd())); err != unix.EINTR {
			return err
		}
	}
}
