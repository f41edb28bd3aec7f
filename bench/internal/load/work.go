package load

import (
	"crypto/sha1"
	"fmt"
	"strconv"

	"coordd/bench/internal/runner"
)

// The usual load. Keys and values have 16 bytes.
const (
	Clients  = 50
	Keyspace = 100_000
	Value    = "value-of-16-byte"
)

// Key returns the name that redis-benchmark gives to a key.
func Key(i int) string { return fmt.Sprintf("key:%012d", i) }

// SetKey returns the command that writes a key.
func SetKey(i int) []string { return []string{"SET", Key(i), Value} }

// LockName returns one of the 2,000 locks that only this client takes.
func LockName(client, n int) string {
	return "lock:" + strconv.Itoa(client) + ":" + strconv.Itoa(n%2000)
}

// AddKeys writes the keys from first to end-1, many with one command.
func AddKeys(b *runner.B, addr string, first, end int) {
	const each = 1000
	Fill(b, addr, (end-first+each-1)/each, func(n int) []string {
		args := []string{"MSET"}
		for i := first + n*each; i < min(first+(n+1)*each, end); i++ {
			args = append(args, Key(i), Value)
		}
		return args
	})
}

// Script is a Lua script that is called by EVALSHA.
type Script struct{ text, digest string }

// NewScript computes a script's digest.
func NewScript(text string) Script { return Script{text, fmt.Sprintf("%x", sha1.Sum([]byte(text)))} }

// Load returns the command that loads the script.
func (s Script) Load() []string { return []string{"SCRIPT", "LOAD", s.text} }

// Call returns the command that calls the script.
func (s Script) Call(args ...string) []string { return append([]string{"EVALSHA", s.digest}, args...) }

// Work is what closed-loop clients send over the Redis protocol.
type Work struct {
	Depth int // operations in one call of an Op; a latency is that of all, as in redis-benchmark
	Open  func(c *Conn, client int) Op
}

// Pipeline is work whose operations are single commands.
func Pipeline(depth int, command func(client, n int) []string) Work {
	return Work{depth, func(c *Conn, client int) Op {
		commands := make([][]string, depth)
		return func(n int) {
			for i := range commands {
				commands[i] = command(client, n*depth+i)
			}
			c.Exchange(commands...)
		}
	}}
}

// Request is work whose operation is several commands in one write.
func Request(commands func() [][]string) Work {
	return Work{1, func(c *Conn, _ int) Op { return func(int) { c.Exchange(commands()...) } }}
}

// Set writes the first so many keys, one after another.
func Set(depth, keys int) Work {
	return Pipeline(depth, func(_, n int) []string { return SetKey(n % keys) })
}

// Get reads the keys that Set writes. They must exist.
func Get(depth, keys int) Work {
	return Pipeline(depth, func(_, n int) []string { return []string{"GET", Key(n % keys)} })
}

// Run connects clients to the addresses in rotation, and measures a closed loop.
func (w Work) Run(b *runner.B, addrs []string, clients int, more Limit) Sample {
	ops := make([]Op, clients)
	for i := range ops {
		c := Dial(b, addrs[i%len(addrs)])
		defer c.Close()
		ops[i] = w.Open(c, i)
	}
	s := Closed(b, ops, more)
	s.Operations, s.PerSecond = s.Operations*w.Depth, s.PerSecond*float64(w.Depth)
	return s
}

// Rate returns a turn that measures the operations per second of the usual clients.
func (w Work) Rate(b *runner.B, addrs []string) func() float64 {
	return func() float64 { return w.Run(b, addrs, Clients, For(b.Turn)).PerSecond }
}

// Latency returns a turn that measures the median latency of one client, in ms.
func (w Work) Latency(b *runner.B, addrs []string) func() float64 {
	return func() float64 { return w.Run(b, addrs, 1, For(b.Turn)).P50 }
}
