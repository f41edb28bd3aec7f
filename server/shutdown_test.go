package server_test

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testwait"
	"coordd/server/servertest"
)

func TestStopAnswersEveryAppliedWrite(t *testing.T) {
	node := servertest.Start(t)
	for name, stop := range map[string]func(db *redis.Client){
		"Close": func(*redis.Client) {},
		"SHUTDOWN": func(db *redis.Client) {
			db.Shutdown(t.Context())
			<-node.Server().Done()
		},
	} {
		db := connect(t, redis.Options{Addr: node.Addr(), MaxRetries: -1, DialerRetries: 1, PoolSize: 16})
		var answered atomic.Int64
		var clients sync.WaitGroup
		for range 8 {
			clients.Go(func() {
				for db.Incr(t.Context(), name).Err() == nil {
					answered.Add(1)
				}
			})
		}
		testwait.Until(t, "writes", func() bool { return answered.Load() > 50 })
		stop(db)
		node.Stop()
		clients.Wait()
		node.Restart()
		if applied, err := dial(t, node.Server()).Get(t.Context(), name).Result(); applied != fmt.Sprint(answered.Load()) {
			t.Errorf("%s: %d writes were answered, and %s applied (%v)", name, answered.Load(), applied, err)
		}
	}
}

// An error reply would reach the application, whereas clients reconnect by themselves.
func TestStopDisconnectsBlockedClientsWithoutAReply(t *testing.T) {
	node := servertest.Start(t)
	db := dial(t, node.Server())
	page, err := db.Do(t.Context(), "CHANGES", "KEY", "key", "FROM", "$").Slice()
	must(t, err)
	cursor := page[0].(string)
	var conns []net.Conn
	for _, command := range []string{"BLPOP list 0", "XREAD BLOCK 0 STREAMS stream $", "CHANGES KEY key FROM " + cursor + " BLOCK 0"} {
		conn, err := net.Dial("tcp", node.Addr())
		must(t, err)
		defer conn.Close()
		_, err = io.WriteString(conn, command+"\r\n")
		must(t, err)
		conns = append(conns, conn)
	}
	testwait.Until(t, "blocked clients", func() bool { return strings.Contains(db.Info(t.Context(), "clients").Val(), "blocked_clients:3") })
	node.Stop()
	for i, conn := range conns {
		if reply, err := io.ReadAll(conn); len(reply) > 0 || err != nil {
			t.Errorf("client %d: got %q, %v", i, reply, err)
		}
	}
}
