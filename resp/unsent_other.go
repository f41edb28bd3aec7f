//go:build !linux

package resp

// hasUnacknowledgedOutput is known only on Linux.
func (c *Conn) hasUnacknowledgedOutput() bool { return false }
