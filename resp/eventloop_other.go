//go:build !linux

package resp

import "errors"

// Without epoll every socket is read by its own goroutine.
func newEpollLoop(BatchHandler) (eventLoop, error) { return nil, errors.ErrUnsupported }
