package clients

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

// go-redis works in the modes that docs/start/CLIENTS.md describes.
func TestGoRedisAsShown(t *testing.T) {
	t.Parallel()
	eachGrouping(t, func(t *testing.T, c *cluster.Cluster, _ int) {
		for name, show := range map[string]func(ctx context.Context, nodes []string) error{
			"plain": showGoRedis, "failover": showGoRedisSentinel, "cluster": showGoRedisCluster,
			"transaction": showGoRedisTransaction, "script": showGoRedisScript, "pub/sub": showGoRedisPubSub,
		} {
			t.Run(name, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), clientsWithin)
				defer cancel()
				if err := show(ctx, rig.Addrs(c)); err != nil {
					t.Error(err)
				}
			})
		}
	})
}

// expected complains of a value that is not the one that the page promises.
func expected(got, want string) error {
	if got != want {
		return fmt.Errorf("%q in place of %q", got, want)
	}
	return nil
}

func showGoRedis(ctx context.Context, nodes []string) error {
	client := redis.NewClient(&redis.Options{Addr: nodes[0], ReadTimeout: 15 * time.Second})
	defer client.Close()
	if err := client.Set(ctx, "go:greeting", "hello", time.Minute).Err(); err != nil {
		return err
	}
	greeting, err := client.Get(ctx, "go:greeting").Result()
	return errors.Join(err, expected(greeting, "hello"))
}

func showGoRedisSentinel(ctx context.Context, nodes []string) error {
	master := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: nodes})
	defer master.Close()
	replica := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: nodes, ReplicaOnly: true})
	defer replica.Close()
	if err := master.Set(ctx, "go:sentinel", "written", 0).Err(); err != nil {
		return err
	}
	value, err := replica.Get(ctx, "go:sentinel").Result() // always "written"
	return errors.Join(err, expected(value, "written"))
}

func showGoRedisCluster(ctx context.Context, nodes []string) error {
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: nodes, ClusterStateReloadInterval: time.Second})
	defer client.Close()
	if err := client.Set(ctx, "go:cluster", "hello", 0).Err(); err != nil {
		return err
	}
	value, err := client.Get(ctx, "go:cluster").Result()
	return errors.Join(err, expected(value, "hello"))
}

func showGoRedisTransaction(ctx context.Context, nodes []string) error {
	client := redis.NewClient(&redis.Options{Addr: nodes[0]})
	defer client.Close()
	if err := client.Set(ctx, "go:n", 21, 0).Err(); err != nil {
		return err
	}
	err := client.Watch(ctx, func(tx *redis.Tx) error {
		n, err := tx.Get(ctx, "go:n").Int()
		if err != nil {
			return err
		}
		_, err = tx.TxPipelined(ctx, func(pipe redis.Pipeliner) error {
			return pipe.Set(ctx, "go:n", n*2, 0).Err()
		})
		return err // redis.TxFailedErr: another client changed the key, try again
	}, "go:n")
	return errors.Join(err, expected(client.Get(ctx, "go:n").Val(), "42"))
}

func showGoRedisScript(ctx context.Context, nodes []string) error {
	client := redis.NewClient(&redis.Options{Addr: nodes[0]})
	defer client.Close()
	if err := client.Set(ctx, "go:stock", 10, 0).Err(); err != nil {
		return err
	}
	take := redis.NewScript(`
		local n = tonumber(redis.call('GET', KEYS[1]) or '0')
		if n < tonumber(ARGV[1]) then return redis.error_reply('only ' .. n .. ' left') end
		return redis.call('DECRBY', KEYS[1], ARGV[1])`)
	left, err := take.Run(ctx, client, []string{"go:stock"}, 3).Int()
	return errors.Join(err, expected(fmt.Sprint(left), "7"))
}

func showGoRedisPubSub(ctx context.Context, nodes []string) error {
	client := redis.NewClient(&redis.Options{Addr: nodes[0]})
	defer client.Close()
	other := redis.NewClient(&redis.Options{Addr: nodes[1]})
	defer other.Close()
	news := client.Subscribe(ctx, "go:news")
	defer news.Close()
	if _, err := news.Receive(ctx); err != nil { // from here on nothing is missed
		return err
	}
	receivers, err := other.Publish(ctx, "go:news", "hello").Result()
	if err != nil {
		return err
	}
	message, err := news.ReceiveMessage(ctx)
	if err != nil {
		return err
	}
	return errors.Join(expected(fmt.Sprint(receivers), "1"), expected(message.Payload, "hello"))
}
