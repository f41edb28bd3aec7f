package watch

import (
	"context"
	"strconv"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"coordd/bench/internal/runner"
)

// DialEtcd returns a client of one node, which is closed with the part.
func DialEtcd(b *runner.B, addr string) *clientv3.Client {
	db, err := clientv3.New(clientv3.Config{Endpoints: []string{addr}, Logger: zap.NewNop(), Context: b.Context()})
	b.Check(err)
	b.Cleanup(func() { db.Close() })
	return db
}

type etcdClient struct {
	b         *runner.B
	db        *clientv3.Client
	keepAlive etcdserverpb.Lease_LeaseKeepAliveClient // opened by the first renewal
}

// do runs a request under requestTimeout.
func (c *etcdClient) do(op clientv3.Op) clientv3.OpResponse {
	ctx, cancel := context.WithTimeout(c.db.Ctx(), requestTimeout)
	defer cancel()
	response, err := c.db.Do(ctx, op)
	c.b.Check(err)
	return response
}

func (c *etcdClient) put(key, value string) { c.do(clientv3.OpPut(key, value)) }

func (c *etcdClient) get(key string) { c.do(clientv3.OpGet(key)) }

func (c *etcdClient) countKeys() int {
	return int(c.do(clientv3.OpGet("", clientv3.WithPrefix(), clientv3.WithCountOnly())).Get().Count)
}

func (c *etcdClient) watch(prefix string) func() []string {
	responses := c.db.Watch(c.db.Ctx(), prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	next := func() []string {
		response, open := <-responses
		if !open {
			c.b.Fatal("the watch was closed")
		}
		c.b.Check(response.Err())
		values := make([]string, len(response.Events))
		for i, event := range response.Events {
			values[i] = string(event.Kv.Value)
		}
		return values
	}
	next() // confirms the watch
	return next
}

// grant rounds ttl down to whole seconds, which is all that etcd accepts.
func (c *etcdClient) grant(ttl time.Duration, keys []string) []string {
	ctx, cancel := context.WithTimeout(c.db.Ctx(), requestTimeout)
	defer cancel()
	ids := make([]string, len(keys))
	c.b.Parallel(len(keys), func(i int) {
		lease, err := c.db.Grant(ctx, int64(ttl/time.Second))
		c.b.Check(err)
		ids[i] = strconv.FormatInt(int64(lease.ID), 10)
		c.do(clientv3.OpPut(keys[i], value(0), clientv3.WithLease(lease.ID)))
	})
	return ids
}

// renew uses the stream behind the client's KeepAlive, whose own schedule cannot be set.
func (c *etcdClient) renew(ids []string) (err error) {
	if c.keepAlive == nil {
		if c.keepAlive, err = etcdserverpb.NewLeaseClient(c.db.ActiveConnection()).LeaseKeepAlive(c.db.Ctx()); err != nil {
			return err
		}
	}
	for _, text := range ids {
		id, _ := strconv.ParseInt(text, 10, 64) // see grant
		if err := c.keepAlive.Send(&etcdserverpb.LeaseKeepAliveRequest{ID: id}); err != nil {
			return err
		}
	}
	for range ids {
		if _, err := c.keepAlive.Recv(); err != nil {
			return err
		}
	}
	return nil
}
