package cluster

import (
	"fmt"
	"math/rand/v2"
)

const datasetBatch = 1000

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
func (d Dataset) Write(t T, addr string) {
	t.Helper()
	d.eachBatch(t, addr, func(c *Client, first int, keys []string) error {
		var pipeline []byte
		for i, key := range keys {
			pipeline = AppendCommand(pipeline, "SET", key, d.Value(first+i))
		}
		if err := c.Write(pipeline); err != nil {
			return err
		}
		for _, key := range keys {
			if reply, err := c.Receive(); err != nil || reply.IsError() {
				return fmt.Errorf("SET %s: %q, %v", key, reply.Str, err)
			}
		}
		return nil
	})
}

// Verify requires every key to have its value.
func (d Dataset) Verify(t T, addr string) {
	t.Helper()
	d.eachBatch(t, addr, func(c *Client, first int, keys []string) error {
		reply, err := c.Do(append([]string{"MGET"}, keys...)...)
		if err != nil || len(reply.Elems) != len(keys) {
			return fmt.Errorf("MGET of %d keys: %d values, %q, %v", len(keys), len(reply.Elems), reply.Str, err)
		}
		for i, got := range reply.Elems {
			if want := d.Value(first + i); got.Str != want {
				return fmt.Errorf("%s is %q, want %q", keys[i], got.Str, want)
			}
		}
		return nil
	})
}

func (d Dataset) eachBatch(t T, addr string, f func(c *Client, first int, keys []string) error) {
	t.Helper()
	c, err := Dial(addr)
	if err != nil {
		t.Fatalf("dataset %s: %v", d.Prefix, err)
	}
	defer c.Close()
	for first := 0; first < d.Keys; first += datasetBatch {
		keys := make([]string, min(datasetBatch, d.Keys-first))
		for i := range keys {
			keys[i] = d.Key(first + i)
		}
		if err := f(c, first, keys); err != nil {
			t.Fatalf("dataset %s at %s: %v", d.Prefix, addr, err)
		}
	}
}
