package traffic

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testrig/cluster"
)

const batchSize = 1000

// Dataset is a number of string keys with known values of about 100 bytes.
type Dataset struct {
	Prefix string
	Keys   int
}

// Key returns the name of key i.
func (d Dataset) Key(i int) string { return fmt.Sprintf("%s:%07d", d.Prefix, i) }

// Value returns the value of key i, which is partly compressible.
func (Dataset) Value(i int) string {
	r := rand.NewPCG(uint64(i), 1)
	return fmt.Sprintf(`{"id":%d,"secret":"%016x%016x%016x","region":"north","plan":"free"}`, i, r.Uint64(), r.Uint64(), r.Uint64())
}

// Write stores the keys through the node at addr.
func (d Dataset) Write(t cluster.T, addr string) {
	t.Helper()
	d.eachBatch(t, addr, func(ctx context.Context, client *redis.Client, first int, keys []string) error {
		pipe := client.Pipeline()
		for i, key := range keys {
			pipe.Set(ctx, key, d.Value(first+i), 0)
		}
		_, err := pipe.Exec(ctx)
		return err
	})
}

// Verify requires every key to have its value.
func (d Dataset) Verify(t cluster.T, addr string) {
	t.Helper()
	d.eachBatch(t, addr, func(ctx context.Context, client *redis.Client, first int, keys []string) error {
		values, err := client.MGet(ctx, keys...).Result()
		for i, got := range values {
			if want := d.Value(first + i); got != want {
				return fmt.Errorf("%s is %v, want %s", keys[i], got, want)
			}
		}
		return err
	})
}

func (d Dataset) eachBatch(t cluster.T, addr string, f func(ctx context.Context, client *redis.Client, first int, keys []string) error) {
	t.Helper()
	client := Plain(addr)
	defer client.Close()
	for first := 0; first < d.Keys; first += batchSize {
		keys := make([]string, min(batchSize, d.Keys-first))
		for i := range keys {
			keys[i] = d.Key(first + i)
		}
		if err := f(context.Background(), client, first, keys); err != nil {
			t.Fatalf("dataset %s at %s: %v", d.Prefix, addr, err)
		}
	}
}
