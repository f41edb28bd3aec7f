//go:build linux

package clients

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/testrig/cluster"
)

// A driver uses one client for TestClientsSurviveFaults. From its start it holds the lock
// NAME:lock, is the member NAME of "pool", views that pool, watches NAME:incr, and counts the
// items of the queue NAME:jobs in NAME:handled. It answers three requests:
//
//   - "write" pushes an item and adds driverStep to NAME:incr, twice to NAME:pipeline, twice to
//     NAME:transaction, and under its lock to NAME:fence, all at once. It returns the six sums.
//   - "status" returns "held" or "lost", the members in its view, and the values it has watched.
//   - "wait" returns "waiting", and starts to wait for the lock NAME:gate, the election NAME:election,
//     an item of NAME:list and a message on "news". It then adds "lock", "election", "list" and
//     "subscriber" to NAME:woken.
type driver func(request string) string

// startDrivers returns a driver for each client, connected to addr.
func startDrivers(t *testing.T, addr string) map[string]driver {
	return startDriversAt(t, func(string) string { return addr })
}

// startDriversAt is startDrivers with an address for each.
func startDriversAt(t *testing.T, addr func(name string) string) map[string]driver {
	drivers := map[string]driver{
		"go":      startGoDriver(t, "go", addr("go")),
		"node":    startNodeDriver(t, "node", addr("node")),
		"sync":    startPythonDriver(t, requirePython(t), "sync", addr("sync")),
		"asyncio": startPythonDriver(t, cluster.CondaPython(t), "asyncio", addr("asyncio")),
	}
	for name, d := range drivers {
		if got := d("status"); !strings.HasPrefix(got, "held ") {
			t.Fatalf("%s did not start: %s", name, got)
		}
	}
	return drivers
}

func startPythonDriver(t *testing.T, python, name, addr string) driver {
	cmd := exec.CommandContext(t.Context(), python, "driver.py", name, addr, fmt.Sprint(driverTTL.Seconds()), fmt.Sprint(driverStep))
	cmd.Dir, cmd.Env = pythonPrograms, append(cluster.CleanEnv(), pythonEnv(t)...)
	return startDriverProcess(t, cmd)
}

func startNodeDriver(t *testing.T, name, addr string) driver {
	cmd := exec.CommandContext(t.Context(), requireNodePackage(t), "driver.mjs", name, addr, fmt.Sprint(driverTTL.Milliseconds()), fmt.Sprint(driverStep))
	cmd.Dir, cmd.Env = nodePrograms, cluster.CleanEnv()
	return startDriverProcess(t, cmd)
}

func startDriverProcess(t *testing.T, cmd *exec.Cmd) driver {
	cmd.Stderr = t.Output()
	requests, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Wait() })
	replies := bufio.NewScanner(stdout)
	return func(request string) string {
		fmt.Fprintln(requests, request)
		if !replies.Scan() {
			return "the driver has exited"
		}
		return replies.Text()
	}
}

type goDriver struct {
	name  string
	db    *client.Client
	lock  *client.Lock
	view  *client.PoolView
	queue *client.Queue

	mu      sync.Mutex // guards watched
	watched []string
}

func startGoDriver(t *testing.T, name, addr string) driver {
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	db, err := client.Dial(ctx, []string{addr}, client.DialConfig{})
	must(err)
	var background sync.WaitGroup // ends with ctx and db
	t.Cleanup(func() {
		db.Close()
		background.Wait()
	})
	d := &goDriver{name: name, db: db, queue: client.NewQueue(db, name+":jobs", client.QueueConfig{})}
	d.lock, err = client.Acquire(ctx, db, name+":lock", client.LockConfig{TTL: driverTTL})
	must(err)
	pool := client.NewPool(db, "pool")
	_, err = pool.Register(ctx, name, client.MemberConfig{TTL: driverTTL})
	must(err)
	d.view, err = pool.View(ctx)
	must(err)

	watching := make(chan struct{})
	background.Go(func() { d.watch(ctx, sync.OnceFunc(func() { close(watching) })) })
	<-watching
	background.Go(func() {
		d.queue.Work(ctx, 1, func(ctx context.Context, _ client.Item) error { return db.Incr(ctx, name+":handled").Err() })
	})
	return func(request string) string {
		switch request {
		case "write":
			return d.write(ctx)
		case "wait":
			d.wait(ctx, &background)
			return "waiting"
		}
		return d.status()
	}
}

func (d *goDriver) wait(ctx context.Context, background *sync.WaitGroup) {
	start := func(waiter string, wait func() error) {
		background.Go(func() {
			err := wait()
			if err == nil {
				d.db.SAdd(ctx, d.name+":woken", waiter)
			}
		})
	}
	start("lock", func() error {
		_, err := client.Acquire(ctx, d.db, d.name+":gate", client.LockConfig{})
		return err
	})
	start("election", func() error {
		_, err := client.NewElection(d.db, d.name+":election", client.ElectionConfig{}).Campaign(ctx)
		return err
	})
	start("list", func() error { return d.db.BLPop(ctx, 0, d.name+":list").Err() })
	start("subscriber", func() error {
		subscription := d.db.Subscribe(ctx, "news")
		context.AfterFunc(ctx, func() { subscription.Close() })
		<-subscription.Channel()
		return ctx.Err()
	})
}

func (d *goDriver) watch(ctx context.Context, started func()) {
	for update := range client.WatchKey(ctx, d.db, d.name+":incr", client.WatchConfig{}) {
		started()
		d.mu.Lock()
		for _, event := range update.Events {
			d.watched = append(d.watched, event.Value)
		}
		d.mu.Unlock()
	}
}

func (d *goDriver) write(ctx context.Context) string {
	var sums [6]int64
	var errs [5]error
	twice := func(pipe redis.Pipeliner, key string) (int64, int64, error) {
		first, second := pipe.IncrBy(ctx, key, driverStep), pipe.IncrBy(ctx, key, driverStep)
		_, err := pipe.Exec(ctx)
		return first.Val(), second.Val(), err
	}
	var writes sync.WaitGroup
	writes.Go(func() { sums[0], errs[0] = d.db.IncrBy(ctx, d.name+":incr", driverStep).Result() })
	writes.Go(func() { sums[1], sums[2], errs[1] = twice(d.db.Pipeline(), d.name+":pipeline") })
	writes.Go(func() { sums[3], sums[4], errs[2] = twice(d.db.TxPipeline(), d.name+":transaction") })
	writes.Go(func() { sums[5], errs[3] = d.lock.Fence(ctx, "INCRBY", d.name+":fence", driverStep).Int64() })
	writes.Go(func() { errs[4] = d.queue.Push(ctx, fmt.Sprint(driverStep)) })
	writes.Wait()
	if err := errors.Join(errs[:]...); err != nil {
		return err.Error()
	}
	return strings.Trim(fmt.Sprint(sums), "[]")
}

func (d *goDriver) status() string {
	state := "held"
	if d.lock.Err() != nil {
		state = "lost"
	}
	members := slices.Sorted(maps.Keys(d.view.Members()))
	d.mu.Lock()
	defer d.mu.Unlock()
	return state + " " + strings.Join(members, ",") + " " + strings.Join(d.watched, ",")
}
