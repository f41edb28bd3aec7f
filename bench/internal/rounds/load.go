package rounds

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"coordd/integration/cluster"
	"coordd/resp"
)

// A Request returns the commands that a client sends in one write.
type Request func() [][]string

// Tally is what one client has done.
type Tally struct {
	Latencies Series // of the requests that succeeded, in ms
	Failed    int
	failure   string // the last one
}

// Load runs closed-loop clients for one round. They are spread over addrs.
func (b *Bench) Load(addrs []string, clients int, next Request) (tallies []Tally, took time.Duration) {
	tallies = make([]Tally, clients)
	var running sync.WaitGroup
	began := time.Now()
	for i := range tallies {
		running.Go(func() {
			if err := tallies[i].drive(addrs[i%len(addrs)], next, began.Add(b.Length)); err != nil {
				b.Errorf("client %d: %v", i, err)
			}
		})
	}
	running.Wait()
	return tallies, time.Since(began)
}

func (t *Tally) drive(addr string, next Request, until time.Time) error {
	conn, err := cluster.Dial(addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	for time.Now().Before(until) {
		commands := next()
		began := time.Now()
		switch failure, err := exchange(conn, commands); {
		case err != nil:
			return err
		case failure != "":
			t.Failed, t.failure = t.Failed+1, failure
		default:
			t.Latencies = append(t.Latencies, time.Since(began).Seconds()*1000)
		}
	}
	return nil
}

// exchange describes the last reply that is or contains an error or a null. All keys that the
// benchmark reads exist.
func exchange(conn *cluster.Client, commands [][]string) (failure string, err error) {
	var out []byte
	for _, args := range commands {
		out = cluster.AppendCommand(out, args...)
	}
	if err := conn.Write(out); err != nil {
		return "", err
	}
	bad := func(r resp.Reply) bool { return r.IsError() || r.Kind == resp.NullKind || r.Kind == resp.NullArrayKind }
	for _, args := range commands {
		reply, err := conn.Receive()
		if err != nil {
			return "", err
		}
		if bad(reply) || slices.ContainsFunc(reply.Elems, bad) {
			failure = fmt.Sprintf("%s: %q", args[0], reply.Append(nil, resp.Wire))
		}
	}
	return failure, nil
}

// Latencies is Load for requests that must succeed.
func (b *Bench) Latencies(addrs []string, clients int, next Request) (all Series, took time.Duration) {
	tallies, took := b.Load(addrs, clients, next)
	for _, t := range tallies {
		if all = append(all, t.Latencies...); t.Failed > 0 {
			b.Fatal(t.failure)
		}
	}
	if len(all) == 0 {
		b.Fatal("no request was answered")
	}
	return all, took
}

// Rate measures the requests per second of all clients.
func (b *Bench) Rate(addrs []string, next Request) func() float64 {
	return func() float64 {
		all, took := b.Latencies(addrs, Clients, next)
		return float64(len(all)) / took.Seconds()
	}
}

// Latency measures the median latency of one client, in ms.
func (b *Bench) Latency(addrs []string, next Request) func() float64 {
	return func() float64 {
		all, _ := b.Latencies(addrs, 1, next)
		return all.Median()
	}
}

// Prepare sends commands that must succeed to each address.
func (b *Bench) Prepare(addrs []string, commands ...[]string) {
	for _, addr := range addrs {
		b.Exchange(addr, slices.Collect(slices.Chunk(commands, 100))...)
	}
}

// Exchange sends pipelines that must succeed on one connection.
func (b *Bench) Exchange(addr string, pipelines ...[][]string) {
	conn, err := cluster.Dial(addr)
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close()
	for _, pipeline := range pipelines {
		if failure, err := exchange(conn, pipeline); err != nil || failure != "" {
			b.Fatal(errors.Join(err, errors.New(failure)))
		}
	}
}
