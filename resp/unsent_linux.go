package resp

import "golang.org/x/sys/unix"

// hasUnacknowledgedOutput reports whether the kernel still has output, which a reset would discard.
func (c *Conn) hasUnacknowledgedOutput() (has bool) {
	c.withDescriptor(func(fd int) {
		bytes, _ := unix.IoctlGetInt(fd, unix.SIOCOUTQ)
		has = bytes > 1 // the end of the stream counts as one
	})
	return has
}
