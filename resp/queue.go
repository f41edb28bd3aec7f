package resp

import "time"

// keepOutput is how large a buffer the pool takes back; larger ones are left
// to the garbage collector.
const keepOutput = 64 << 10

// writeBuffer is a piece of one connection's output.
type writeBuffer struct {
	b    []byte
	next *writeBuffer

	shared bool      // b is not the buffer's own, like a message that other connections send too; it is never changed
	pushed int       // bytes of b that count in the server's backlog
	since  time.Time // when the first of them was pushed
}

// queue is a list of buffers, in the order in which they are sent.
type queue struct {
	head, tail *writeBuffer
	bytes      int // not sent yet
}

func (q *queue) add(buf *writeBuffer) {
	q.moveFrom(&queue{buf, buf, len(buf.b)})
}

// moveFrom appends the buffers of another queue, which is empty afterwards.
func (q *queue) moveFrom(other *queue) {
	if other.head == nil {
		return
	}
	if q.head == nil {
		q.head = other.head
	} else {
		q.tail.next = other.head
	}
	q.tail, q.bytes = other.tail, q.bytes+other.bytes
	*other = queue{}
}

// pop removes the first buffer, whose bytes have been subtracted.
func (q *queue) pop() *writeBuffer {
	buf := q.head
	if q.head, buf.next = buf.next, nil; q.head == nil {
		q.tail = nil
	}
	return buf
}

// copyTo appends a copy of p to a queue. A full buffer is not grown, so that a long backlog is
// neither copied again nor kept until all of it is sent.
func (s *Server) copyTo(q *queue, p []byte) {
	if q.tail == nil || q.tail.shared || len(q.tail.b) >= sendPiece {
		q.add(s.writes.Get().(*writeBuffer))
	}
	q.tail.b, q.bytes = append(q.tail.b, p...), q.bytes+len(p)
}

// recycleOutput disposes of a buffer that has been sent.
func (s *Server) recycleOutput(buf *writeBuffer) {
	s.backlog.remove(buf)
	if !buf.shared && cap(buf.b) <= keepOutput {
		buf.b = buf.b[:0]
		s.writes.Put(buf)
	}
}
