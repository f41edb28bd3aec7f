package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/short"
)

// addr is where the server of the examples is; TestExamples sets it.
var addr = "127.0.0.1:6379"

func Example() {
	ctx := context.Background()
	// doc: dial-go
	db, err := client.Dial(ctx, []string{addr}, client.DialConfig{})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	if err := db.Incr(ctx, "reports").Err(); err != nil { // applied once, even if a node fails
		log.Fatal(err)
	}
	lock, err := client.Acquire(ctx, db, "nightly-report", client.LockConfig{})
	if err != nil {
		log.Fatal(err)
	}
	defer lock.Unlock()
	if err := report(lock.Context(ctx)); err != nil {
		log.Fatal(err)
	}
	// end
}

// report is a job that must not run concurrently. Its context ends when the lock
// is lost.
func report(ctx context.Context) error {
	fmt.Println("reporting with the lock held:", ctx.Err() == nil)
	return nil
}

func ExampleLock_Fence() {
	ctx := context.Background()
	db := redis.NewClient(&redis.Options{Addr: addr})
	lock, err := client.Acquire(ctx, db, "ledger", client.LockConfig{TTL: 5 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	defer lock.Unlock()
	err = lock.Fence(ctx, "HSET", "ledger:balance", "ann", 100).Err()
	switch {
	case errors.Is(err, client.ErrFenced), errors.Is(err, client.ErrLost):
		fmt.Println("another owner has the lock")
	case err != nil:
		log.Fatal(err)
	default:
		fmt.Println("written")
	}
}

func ExampleTryAcquire() {
	ctx := context.Background()
	db := redis.NewClient(&redis.Options{Addr: addr})
	lock, err := client.TryAcquire(ctx, db, "cleanup", client.LockConfig{})
	if errors.Is(err, client.ErrHeld) {
		return // another process is running the job
	}
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("acquired")
	if err := lock.Unlock(); err != nil {
		log.Fatal(err)
	}
}

func ExampleElection_Run() {
	ctx, stop := context.WithCancel(context.Background())
	db := redis.NewClient(&redis.Options{Addr: addr})
	e := client.NewElection(db, "scheduler", client.ElectionConfig{ID: "node-1"})
	err := e.Run(ctx, func(ctx context.Context, term *client.Lock) error {
		leader, err := e.Leader(ctx)
		if err != nil {
			return err
		}
		fmt.Println(leader.ID, "leads")
		stop()       // as an interrupt would
		<-ctx.Done() // lead until the term ends
		return nil
	})
	fmt.Println(err)
}

func ExamplePool() {
	ctx := context.Background()
	db := redis.NewClient(&redis.Options{Addr: addr})
	pool := client.NewPool(db, "servers")
	// In each server:
	member, err := pool.Register(ctx, "10.0.0.1:8080", client.MemberConfig{Weight: 1})
	if err != nil {
		log.Fatal(err)
	}
	defer member.Leave(ctx)
	// In each client:
	load, err := pool.PickLeast(ctx, time.Minute)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("a request goes to", load.Member)
	if err := load.Done(ctx); err != nil {
		log.Fatal(err)
	}
}

func ExampleQueue() {
	db := redis.NewClient(&redis.Options{Addr: addr})
	if err := db.LPush(context.Background(), "mail", "welcome:ann").Err(); err != nil {
		log.Fatal(err)
	}
	errBadAddress := errors.New("no such mailbox")
	sendMail := func(_ context.Context, mail string) error {
		fmt.Println("sending", mail)
		return syscall.Kill(os.Getpid(), syscall.SIGTERM) // ends this example
	}
	// doc: queue-go
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	queue := client.NewQueue(db, "mail", client.QueueConfig{Timeout: 20 * time.Second, StopTimeout: 25 * time.Second})
	err := queue.Work(ctx, 4, func(ctx context.Context, item client.Item) error {
		err := sendMail(ctx, item.Value)
		if errors.Is(err, errBadAddress) {
			return client.Permanent(err)
		}
		return err
	})
	// end
	fmt.Println(err)
}

func ExampleQueue_Schedule() {
	ctx := context.Background()
	queue := client.NewQueue(redis.NewClient(&redis.Options{Addr: addr}), "reports", client.QueueConfig{})
	id, err := queue.Schedule(ctx, "digest", client.ScheduleConfig{Cron: "30 7 * * *", TZ: "Europe/Berlin", ID: "daily-digest"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(queue.Unschedule(ctx, id))
}

func ExampleWatchPrefix() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	db := redis.NewClient(&redis.Options{Addr: addr})
	if err := db.Set(ctx, "config:color", "blue", 0).Err(); err != nil {
		log.Fatal(err)
	}
	use := func(config map[string]string) {
		fmt.Println(config)
		stop() // as an interrupt would
	}
	config := map[string]string{}
	for update, err := range client.WatchPrefix(ctx, db, "config:", client.WatchConfig{}) {
		if err != nil { // ctx has ended, or the server refuses the watch
			fmt.Println(err)
			break
		}
		if update.Reset { // the events are the whole state: at the start and after COMPACTED
			clear(config)
		}
		for _, event := range update.Events {
			if event.Kind == client.EventSet {
				config[event.Key] = event.Value
			} else {
				delete(config, event.Key)
			}
		}
		use(config)
	}
}

// The examples do what they say.
func TestExamples(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	addr = start(t, 1).Nodes[0].Addr
	for _, c := range []struct {
		name, want string
		run        func()
	}{
		{"", "reporting with the lock held: true\n", Example},
		{"Lock_Fence", "written\n", ExampleLock_Fence},
		{"TryAcquire", "acquired\n", ExampleTryAcquire},
		{"Election_Run", "node-1 leads\ncontext canceled\n", ExampleElection_Run},
		{"Pool", "a request goes to 10.0.0.1:8080\n", ExamplePool},
		{"Queue", "sending welcome:ann\n<nil>\n", ExampleQueue},
		{"WatchPrefix", "map[config:color:blue]\ncontext canceled\n", ExampleWatchPrefix},
	} {
		if got := printed(t, c.run); got != c.want {
			t.Errorf("Example%s printed\n%sand should have printed\n%s", c.name, got, c.want)
		}
	}
}

// printed is what f prints.
func printed(t *testing.T, f func()) string {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	was := os.Stdout
	os.Stdout = w
	f() // little enough for the pipe
	os.Stdout = was
	w.Close()
	out, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}
