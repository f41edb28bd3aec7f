package client_test

import (
	"context"
	"testing"
	"time"

	"coordd/client"
	"coordd/internal/testing/testwait"
)

// Blocked commands occupy every pooled connection when the handler returns.
func TestAcknowledgementsPassBlockedCommands(t *testing.T) {
	t.Parallel()
	n := start(t, 1).Nodes[0]
	admin := connect(t, n)
	for name, derive := range map[string]func(*client.Client) client.Doer{
		"dialed":      func(db *client.Client) client.Doer { return db },
		"embedded":    func(db *client.Client) client.Doer { return db.Client },
		"WithTimeout": func(db *client.Client) client.Doer { return db.WithTimeout(time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(bounded(t))
			defer cancel()
			db := dial(t, client.DialConfig{PoolSize: 1, ReadTimeout: time.Hour}, n.Addr)
			n.Do(t, "LPUSH", name, "job")
			started, blocked := make(chan struct{}), make(chan struct{})
			go client.NewQueue(derive(db), name, client.QueueConfig{OnError: func(error) {}}).Work(ctx, 1, func(context.Context, client.Item) error {
				close(started)
				<-blocked
				return nil
			})
			<-started
			go db.BLPop(ctx, 0, "empty")
			testwait.Until(t, "the pool to be busy", func() bool { return db.PoolStats().IdleConns == 0 })
			close(blocked)
			testwait.Until(t, "the ACK", func() bool {
				info, _ := admin.Do(ctx, "QUEUEINFO", name).Val().(map[any]any)
				return info["reserved"] == int64(0)
			})
		})
	}
}
