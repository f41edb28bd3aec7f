//go:build !linux

package resp

import "errors"

// eventLoop needs epoll. Without it every connection is read by its own goroutine.
type eventLoop struct{}

func newEventLoop(BatchHandler) (*eventLoop, error) { return nil, errors.ErrUnsupported }

func (*eventLoop) run()           {}
func (*eventLoop) add(*Conn) bool { return false }
func (*eventLoop) remove(*Conn)   {}
func (*eventLoop) close()         {}
