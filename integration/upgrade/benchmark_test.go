package upgrade

import (
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/testrig/cluster"

	"github.com/redis/go-redis/v9"
)

const password = "upgrade-test-password"

// The manual's three-node cluster, with secret and password files, serves redis-benchmark on the
// other two nodes while each node is upgraded, and while the version is raised.
func (b binaries) testRedisBenchmark(t *testing.T) {
	dir := writeFiles(t, map[string]string{"secret": rand.Text() + rand.Text() + "\n", "password": password + "\n"})
	c := cluster.New(t, cluster.Options{Binary: b.old, Args: []string{
		"--cluster-secret-file", filepath.Join(dir, "secret"), "--requirepass-file", filepath.Join(dir, "password"),
	}})
	for _, n := range c.Nodes {
		n.Start(t)
	}
	for i, n := range c.Nodes {
		var running []*benchmark
		for _, other := range c.Others(n) {
			running = append(running, startBenchmark(t, other))
		}
		n.Stop(t)
		n.Binary = b.new
		n.Start(t)
		client := connect(t, n)
		if i == len(c.Nodes)-1 {
			cluster.Poll(t, cluster.EqualWithin, "the raise", func() error {
				info := client.InfoMap(t.Context(), "server")
				if v := info.Item("Server", "feature_version"); v == "" || v != info.Item("Server", "feature_version_supported") {
					return fmt.Errorf("feature version %q, %v", v, info.Err())
				}
				return nil
			})
		}
		for _, bench := range running {
			bench.requireProgress(t, client)
			bench.Kill()
		}
	}
}

// A benchmark is a redis-benchmark process that increments key until it is killed.
// It exits at the first error reply or lost connection.
type benchmark struct {
	*cluster.Process
	key string
}

func startBenchmark(t *testing.T, n *cluster.Node) *benchmark {
	t.Helper()
	client, key := connect(t, n), rand.Text()
	host, port, _ := net.SplitHostPort(n.Addr)
	b := &benchmark{key: key, Process: cluster.Spawn(t, cluster.Spec{
		Name: "redis-benchmark", Path: cluster.Require(t, "redis-benchmark", "redis-tools"),
		Args: []string{"-h", host, "-p", port, "-a", password, "-c", "10", "-q", "-l", "INCR", key},
	}, filepath.Join(t.TempDir(), "benchmark.log"))}
	b.requireProgress(t, client)
	return b
}

func (b *benchmark) requireProgress(t *testing.T, client *redis.Client) {
	t.Helper()
	count := func() int64 {
		n, err := client.IncrBy(t.Context(), b.key, 0).Result()
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	want := count() + 500
	cluster.Poll(t, time.Minute, "redis-benchmark to make progress", func() error {
		if !b.Running() || strings.Contains(b.Output(), "Error") {
			t.Fatalf("redis-benchmark failed:\n%s", b.Output())
		}
		if got := count(); got < want {
			return fmt.Errorf("%d of %d requests", got, want)
		}
		return nil
	})
}

// connect returns an authenticated client once n serves reads.
func connect(t *testing.T, n *cluster.Node) *redis.Client {
	t.Helper()
	client := redis.NewClient(&redis.Options{Addr: n.Addr, Password: password, MaxRetries: -1, ReadTimeout: cluster.OpTimeout})
	t.Cleanup(func() { client.Close() })
	cluster.Poll(t, time.Minute, n.Name+" to answer", func() error {
		if _, err := cluster.Do(n.Addr, "PING"); err != nil { // go-redis would log each failed dial
			return err
		}
		return client.DBSize(t.Context()).Err()
	})
	return client
}

// writeFiles returns a temporary directory with the given contents.
func writeFiles(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
