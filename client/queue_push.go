package client

import (
	"context"
	"strings"
	"time"
)

// maxRoutedPush is in bytes. A larger push may outlast its attempt at a healthy leader, and be written twice.
const maxRoutedPush = 1 << 20

// Push adds items to the end of the queue. If it returns nil, a majority of the servers has
// stored them. After ErrUnknownOutcome they were pushed once or not at all. If the user may run
// QUEUEPUSH, the queue is then listed even if it never had a worker.
func (q *Queue) Push(ctx context.Context, items ...string) error {
	queuePush := feature{q, "QUEUEPUSH"}
	if isComparable(q.db) {
		queuePush.user = q.db // a program may make a Queue for each push
	}
	if !queuePush.isRefused() {
		switch err := q.push(ctx, "QUEUEPUSH", items); {
		case deniesQueuePush(err):
			queuePush.noteRefusal()
		case !isDenied(err): // an ACL selector may allow only LPUSH on this key
			return err
		}
	}
	return q.push(ctx, "LPUSH", items)
}

// PushUnique adds an item whose ID the caller chooses, and reports true. For the time of window, or a day if
// that is 0, further calls with this ID add nothing and report false, even if the job has finished. So it is safe
// to call it again after ErrUnknownOutcome.
func (q *Queue) PushUnique(ctx context.Context, item, id string, window time.Duration) (added bool, err error) {
	args := []any{"QUEUEPUSHNX", q.list, id, item}
	if err := checkDuration("the window of PushUnique", window); err != nil {
		return false, err
	}
	if window > 0 {
		args = append(args, "PX", millis(window))
	}
	return q.pushSender(len(item))(ctx, q.db, args...).Bool()
}

func (q *Queue) push(ctx context.Context, command string, items []string) error {
	args, size := []any{command, q.list}, 0
	for _, item := range items {
		args = append(args, item)
		size += len(item)
	}
	return q.pushSender(size)(ctx, q.db, args...).Err()
}

// pushSender returns how to send a push of so many bytes.
func (q *Queue) pushSender(size int) sender {
	if size > maxRoutedPush {
		return doOnce
	}
	return sender(doOnce).routed(routeTo(q.list))
}

// deniesQueuePush reports whether the user may not run the command, whatever its key is.
func deniesQueuePush(err error) bool {
	return isDenied(err) && strings.Contains(err.Error(), "'queuepush'")
}
