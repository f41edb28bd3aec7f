package size

import (
	"fmt"
	"strconv"
	"strings"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
)

func field(i int) string  { return fmt.Sprintf("field%03d", i) }
func member(i int) string { return fmt.Sprintf("member:%05d", i) }

// create returns the command that makes a collection of n elements.
func create(command, key string, n int) []string {
	args := []string{command, key}
	for i := range n {
		switch command {
		case "HSET":
			args = append(args, field(i), member(i))
		case "ZADD":
			args = append(args, strconv.Itoa(10*i), member(i))
		default:
			args = append(args, member(i))
		}
	}
	return args
}

// shape is a kind of data, of which a server holds so many items.
type shape struct {
	name     string
	items    int
	commands int // for each item
	command  func(item, i int) []string
}

func collectionOf(name, command string, n int) shape {
	return shape{fmt.Sprintf("%s of %d", name, n), 8_000_000 / n, 1, func(item, _ int) []string { return create(command, load.Key(item), n) }}
}

func idsOf(name, command string, n int) shape {
	return shape{fmt.Sprintf("%s of %d IDs", name, n), 20_000_000 / n, 1, func(item, _ int) []string {
		args := []string{command, load.Key(item)}
		for i := range n {
			args = append(args, strconv.Itoa(1_000_000+i))
		}
		return args
	}}
}

func timedHashesOf(n int) shape {
	return shape{fmt.Sprintf("hashes of %d with field TTLs", n), 2_000_000 / n, 2, func(item, i int) []string {
		if i == 0 {
			return create("HSET", load.Key(item), n)
		}
		args := []string{"HEXPIRE", load.Key(item), "86400", "FIELDS", strconv.Itoa(n)}
		for f := range n {
			args = append(args, field(f))
		}
		return args
	}}
}

func shapes() []shape {
	value := strings.Repeat("v", 200)
	return []shape{
		{"200-byte strings with TTLs", 1_000_000, 1, func(item, _ int) []string { return []string{"SET", load.Key(item), value, "EX", "86400"} }},
		collectionOf("hashes", "HSET", 8), collectionOf("hashes", "HSET", 20), collectionOf("hashes", "HSET", 128),
		collectionOf("hashes", "HSET", 500), collectionOf("sets", "SADD", 20), collectionOf("sets", "SADD", 200), idsOf("sets", "SADD", 500),
		collectionOf("sorted sets", "ZADD", 20), collectionOf("lists", "RPUSH", 50), collectionOf("lists", "RPUSH", 1000),
		idsOf("lists", "RPUSH", 1000), timedHashesOf(5), timedHashesOf(20),
		{"stream entries of 2 fields", 1_500_000, 1, func(item, _ int) []string {
			return []string{"XADD", load.Key(item % 10), "*", "user", strconv.Itoa(item), "event", member(item % 1000)}
		}},
	}
}

func collections(b *runner.B, setups []system.Setup) {
	b.Section("Memory at rest", b.RedisVersion(b.Redis))
	b.Text("Resident bytes for each item, beyond those of the empty server, after MEMORY PURGE. " +
		"Fields have 8 bytes, members and values 12, and IDs 7 digits.")
	b.Table(1, "data | items | "+columns(setups)+" | ratio to Redis")
	for _, s := range shapes() {
		items := b.Size(s.items)
		var bytes []float64
		for _, setup := range setups {
			b.Part(s.name, func(b *runner.B) {
				if setup.Kind == system.KindRedis {
					setup = system.RedisInMemory()
				}
				node := setup.Start(b).Nodes[0]
				empty := purged(node)
				load.Fill(b, node.Addr, items*s.commands, func(n int) []string { return s.command(n/s.commands, n%s.commands) })
				bytes = append(bytes, (purged(node)-empty)/float64(items))
			})
		}
		if len(bytes) == len(setups) {
			b.Row("%s | %d | %s | %.2f", s.name, items, cells("%.0f", bytes), bytes[0]/bytes[len(bytes)-1])
		}
	}
}

// purged returns the resident bytes once no snapshot is running.
func purged(node *system.Node) float64 {
	node.AwaitSaved()
	node.Purge()
	return node.ResidentBytes()
}

func columns(setups []system.Setup) string {
	var names []string
	for _, s := range setups {
		names = append(names, s.Name)
	}
	return strings.Join(names, " | ")
}

func cells(format string, figures []float64) string {
	var texts []string
	for _, f := range figures {
		texts = append(texts, fmt.Sprintf(format, f))
	}
	return strings.Join(texts, " | ")
}
