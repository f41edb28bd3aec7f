// Package costs measures the time of each data command, the memory per key and cache hit rates, beside Redis.
package costs

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
)

// Footprint returns the benchmark of the memory per key of small collections and held locks.
func Footprint() runner.Suite {
	return runner.Suite{Name: "footprint", About: "memory per key of small collections and locks, beside Redis", Run: footprint}
}

func footprint(b *runner.B) {
	const elements, owner, ttl = 5, "123e4567-e89b-12d3-a456-426614174000", "3600000"
	hash, set, ints, list, zset := []string{"HSET"}, []string{"SADD"}, []string{"SADD"}, []string{"RPUSH"}, []string{"ZADD"}
	for i := range elements {
		n := strconv.Itoa(i)
		hash, zset = append(hash, "m"+n, "value"+n), append(zset, n, "m"+n)
		set, ints, list = append(set, "m"+n), append(ints, n), append(list, "m"+n)
	}
	keys := b.Size(200_000)
	b.Text("Bytes per key after MEMORY PURGE, with %d keys and %d elements per collection.", keys, elements)
	b.Table(2, "case | state | coordd used_memory | Redis used_memory | ratio | coordd RSS | Redis RSS | ratio")
	for _, c := range []struct {
		name          string
		coordd, redis []string // the command that creates a key, without the key
	}{
		{"hash", hash, hash},
		{"set", set, set},
		{"set of integers", ints, ints},
		{"list", list, list},
		{"sorted set", zset, zset},
		{"lock (Redis: SET NX PX)", []string{"LOCK", owner, ttl}, []string{"SET", owner, "NX", "PX", ttl}},
	} {
		b.Run(c.name, func(b *runner.B) {
			ours, theirs := growth(b, system.Coordd(1), c.coordd, keys), growth(b, system.RedisInMemory(), c.redis, keys)
			for i, state := range []string{"written", "restored"} {
				x, y := ours[i], theirs[i]
				b.Row("%s | %s | %.0f | %.0f | %.2f | %.0f | %.0f | %.2f", c.name, state, x.Used, y.Used, x.Used/y.Used, x.Resident, y.Resident, x.Resident/y.Resident)
			}
		})
	}
}

// growth returns the memory per key of a new server: once the keys are written, and after a restart from a snapshot.
func growth(b *runner.B, setup system.Setup, command []string, keys int) [2]system.Memory {
	node := setup.Start(b).Nodes[0]
	purged := func() system.Memory {
		node.Purge()
		return node.Memory()
	}
	empty := purged()
	load.Fill(b, node.Addr, keys, func(i int) []string { return slices.Insert(slices.Clone(command), 1, fmt.Sprintf("key:%07d", i)) })
	time.Sleep(b.Span(time.Second))
	written := purged()
	node.Do("SAVE")
	node.Restart()
	node.AwaitKeys(keys)
	return [2]system.Memory{written.PerItem(empty, keys), purged().PerItem(empty, keys)}
}
