package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"coordd/integration/cluster"
)

type etcdCluster struct {
	urls      []string
	processes []*cluster.Process
}

func startEtcd(t cluster.T, binary string) *etcdCluster {
	c, dir, port := &etcdCluster{}, t.TempDir(), cluster.FreePorts(t, nodes)
	url := func(port int) string { return fmt.Sprintf("http://127.0.0.1:%d", port) }
	var members []string
	for i := range nodes {
		members = append(members, fmt.Sprintf("etcd%d=%s", i+1, url(port+i+cluster.PeerOffset)))
	}
	for i, member := range members {
		name, peer, _ := strings.Cut(member, "=")
		c.urls = append(c.urls, url(port+i))
		c.processes = append(c.processes, cluster.Spawn(t, cluster.Spec{Name: name, Path: binary, Args: []string{
			"--name", name, "--data-dir", filepath.Join(dir, name), "--log-level", "error",
			"--listen-client-urls", c.urls[i], "--advertise-client-urls", c.urls[i],
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--initial-cluster", strings.Join(members, ","),
		}}, filepath.Join(dir, name+".log")))
	}
	for _, url := range c.urls {
		cluster.Poll(t, cluster.ReadyWithin, url+" to be healthy", func() error { return etcdHealth(url) })
	}
	return c
}

func etcdHealth(url string) error {
	response, err := (&http.Client{Timeout: cluster.ReadyWithin}).Get(url + "/health")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}

func (c *etcdCluster) dial(node int) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: c.urls[node : node+1], Logger: zap.NewNop()})
}

func (c *etcdCluster) leads(node int) bool {
	if !c.processes[node].Running() {
		return false // the client would wait for its timeout
	}
	db, err := c.dial(node)
	if err != nil {
		return false
	}
	defer db.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	status, err := etcdserverpb.NewMaintenanceClient(db.ActiveConnection()).Status(ctx, &etcdserverpb.StatusRequest{})
	return err == nil && status.Leader == status.Header.MemberId
}

func (c *etcdCluster) kill(_ cluster.T, node int) { c.processes[node].Kill() }

func (c *etcdCluster) connect(node int) (client, error) {
	db, err := c.dial(node)
	return &etcdClient{db: db}, err
}

type etcdClient struct {
	db        *clientv3.Client
	keepAlive etcdserverpb.Lease_LeaseKeepAliveClient // opened by the first renewal
}

func (c *etcdClient) close() { c.db.Close() }

func (c *etcdClient) put(key, value string) error {
	ctx, cancel := context.WithTimeout(c.db.Ctx(), requestTimeout)
	defer cancel()
	_, err := c.db.Put(ctx, key, value)
	return err
}

func (c *etcdClient) get(key string) error {
	ctx, cancel := context.WithTimeout(c.db.Ctx(), requestTimeout)
	defer cancel()
	_, err := c.db.Get(ctx, key)
	return err
}

func (c *etcdClient) countKeys() (int, error) {
	ctx, cancel := context.WithTimeout(c.db.Ctx(), requestTimeout)
	defer cancel()
	response, err := c.db.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return 0, err
	}
	return int(response.Count), nil
}

func (c *etcdClient) watch(prefix string) (func() ([]string, error), error) {
	responses := c.db.Watch(c.db.Ctx(), prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	next := func() ([]string, error) {
		response, open := <-responses
		if !open {
			return nil, errors.New("the watch was closed")
		}
		values := make([]string, len(response.Events))
		for i, event := range response.Events {
			values[i] = string(event.Kv.Value)
		}
		return values, response.Err()
	}
	_, err := next() // confirms the watch
	return next, err
}

// grant rounds ttl down to whole seconds, which is all that etcd accepts.
func (c *etcdClient) grant(ttl time.Duration, keys []string) ([]string, error) {
	ctx, cancel := context.WithTimeout(c.db.Ctx(), requestTimeout)
	defer cancel()
	ids := make([]string, len(keys))
	return ids, parallel(len(keys), func(i int) error {
		lease, err := c.db.Grant(ctx, int64(ttl/time.Second))
		if err != nil {
			return err
		}
		ids[i] = strconv.FormatInt(int64(lease.ID), 10)
		_, err = c.db.Put(ctx, keys[i], value(0), clientv3.WithLease(lease.ID))
		return err
	})
}

// renew uses the stream behind the client's KeepAlive, whose own schedule cannot be set.
func (c *etcdClient) renew(ids []string) (err error) {
	if c.keepAlive == nil {
		if c.keepAlive, err = etcdserverpb.NewLeaseClient(c.db.ActiveConnection()).LeaseKeepAlive(c.db.Ctx()); err != nil {
			return err
		}
	}
	for _, text := range ids {
		id, err := strconv.ParseInt(text, 10, 64)
		if err == nil {
			err = c.keepAlive.Send(&etcdserverpb.LeaseKeepAliveRequest{ID: id})
		}
		if err != nil {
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
