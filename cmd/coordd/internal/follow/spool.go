package follow

import (
	"io"
	"os"
	"sync"
)

const segmentBytes = 32 << 20

// tempFile returns a file without a name, so that not even a crash leaves data behind.
func tempFile() (*os.File, error) {
	f, err := os.CreateTemp("", "coordd-import-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// spool is a pipe that buffers on disk. Segments are freed once they are read.
type spool struct {
	segmentBytes int64

	mu       sync.Mutex // guards the rest
	changed  sync.Cond
	segments []*segment
	written  int64
	unread   int64
	closed   bool
}

type segment struct {
	file       *os.File
	size, read int64
}

func newSpool(segmentBytes int64) *spool {
	s := &spool{segmentBytes: segmentBytes}
	s.changed.L = &s.mu
	return s
}

// Write never waits for the reader.
func (s *spool) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.segments) == 0 || s.segments[len(s.segments)-1].size >= s.segmentBytes {
		f, err := tempFile()
		if err != nil {
			return 0, err
		}
		s.segments = append(s.segments, &segment{file: f})
	}
	last := s.segments[len(s.segments)-1]
	n, err := last.file.Write(p)
	last.size += int64(n)
	s.written += int64(n)
	s.unread += int64(n)
	s.changed.Signal()
	return n, err
}

// Read waits for data, and returns io.ErrClosedPipe after close.
func (s *spool) Read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.unread == 0 && !s.closed {
		s.changed.Wait()
	}
	if s.closed {
		return 0, io.ErrClosedPipe
	}
	first := s.segments[0]
	n, err := first.file.ReadAt(p[:min(int64(len(p)), first.size-first.read)], first.read)
	first.read += int64(n)
	s.unread -= int64(n)
	if first.read == first.size && first.size >= s.segmentBytes {
		first.file.Close()
		s.segments = s.segments[1:]
	}
	return n, err
}

// size returns the number of bytes ever written.
func (s *spool) size() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.written
}

func (s *spool) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, seg := range s.segments {
		seg.file.Close()
	}
	s.segments, s.closed = nil, true
	s.changed.Signal()
}
