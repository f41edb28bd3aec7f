package load

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"coordd/client"
	"coordd/internal/wait"
)

const (
	watchedWrites = 30
	watchedBytes  = 1000
)

// Watches returns the crew that checks the Go client's watches. A watcher gets each value in order, and
// reaches the last. It starts over only if it has fallen behind a short history.
func Watches() Crew {
	return &owners{requests: "write for a watch of the Go client", newClient: func(c keyOwner) func() {
		return func() { writeForWatcher(c) }
	}}
}

func writeForWatcher(c keyOwner) {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	w := goWatcher{Workload: c.Workload, db: c.dialGo(ctx, 0), key: fmt.Sprint("{watched:", c.nextID.Add(1), "}")}
	if w.db == nil {
		return
	}
	w.pause = draw(c.worker, 0, 2*time.Second)
	w.byPrefix = draw(c.worker, false, true)
	watching.Go(func() { w.follow(ctx) })
	for i := range watchedWrites {
		if _, ok := c.ask([]string{"SET", w.key, fmt.Sprintf("%*d", watchedBytes, i+1)}); !ok {
			return
		}
		c.pause(2 * observeInterval)
	}
	if !c.awaitCalm(clientRecovery, func() bool { return w.seen.Load() == watchedWrites }) {
		c.Fault("watch of %s: it has stopped at value %d of %d", w.key, w.seen.Load(), watchedWrites)
	}
}

// goWatcher follows a key whose values count up.
type goWatcher struct {
	*Workload
	db       *client.Client
	key      string
	byPrefix bool
	pause    time.Duration // after each update
	seen     atomic.Int64
}

func (w *goWatcher) follow(ctx context.Context) {
	watch := client.WatchKey
	if w.byPrefix {
		watch = client.WatchPrefix
	}
	started := false
	for update, err := range watch(ctx, w.db, w.key, client.WatchConfig{}) {
		if err != nil && ctx.Err() == nil {
			w.Fault("watch of %s: %v", w.key, err)
		}
		if update.Reset && started && !w.ShortHistory {
			w.Fault("watch of %s: it has started over, although the history is long enough", w.key)
		}
		started = true
		for _, event := range update.Events {
			value, _ := strconv.ParseInt(strings.TrimSpace(event.Value), 10, 64)
			step := value - w.seen.Swap(value)
			if step < 0 || (step != 1 && !update.Reset) {
				w.Fault("watch of %s: value %d has followed %d", w.key, value, value-step)
			}
		}
		wait.Sleep(ctx, w.pause)
	}
}
