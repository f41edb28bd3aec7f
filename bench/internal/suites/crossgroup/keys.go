package crossgroup

import (
	"math/rand/v2"
	"strconv"

	"coordd/ring"
)

const keysPerGroup = 1000

// keyspace has keys without hash tags, by their group in a new cluster.
type keyspace [groups][]string

func newKeyspace(prefix string) *keyspace {
	var k keyspace
	slots := ring.New(groups)
	for i, left := 0, groups*keysPerGroup; left > 0; i++ {
		key := prefix + ":" + strconv.Itoa(i)
		if g := slots.Owner(ring.SlotOf(key)) - 1; len(k[g]) < keysPerGroup {
			k[g], left = append(k[g], key), left-1
		}
	}
	return &k
}

// pick returns n different random keys, which take turns among span different random groups.
func (k *keyspace) pick(n, span int) (keys []string) {
	order, first := rand.Perm(groups), rand.IntN(keysPerGroup)
	for i := range n {
		keys = append(keys, k[order[i%span]][(first+i)%keysPerGroup])
	}
	return keys
}

// each returns a command for every key, one group after another.
func (k *keyspace) each(name string, args ...string) (commands [][]string) {
	for _, keys := range k {
		for _, key := range keys {
			commands = append(commands, append([]string{name, key}, args...))
		}
	}
	return commands
}
