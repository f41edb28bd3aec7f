package client

import (
	"context"
	"strings"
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

func (q *Queue) push(ctx context.Context, command string, items []string) error {
	args, size := []any{command, q.list}, 0
	for _, item := range items {
		args = append(args, item)
		size += len(item)
	}
	send := sender(doOnce)
	if size <= maxRoutedPush {
		send = send.routed(routeTo(q.list))
	}
	return send(ctx, q.db, args...).Err()
}

// deniesQueuePush reports whether the user may not run the command, whatever its key is.
func deniesQueuePush(err error) bool {
	return isDenied(err) && strings.Contains(err.Error(), "'queuepush'")
}
