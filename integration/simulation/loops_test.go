package simulation

import (
	"cmp"
	"context"
	"log"
	"strings"
	"sync"
	"testing"

	"coordd/client"
	"coordd/integration/internal/late"
	"coordd/integration/internal/sim"
)

func TestErrorRepliesToTheGoClient(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		var all sync.WaitGroup
		defer all.Wait()
		for i, errorCase := range late.ErrorCases() {
			all.Go(prepareCase(t, c, i, errorCase, "loops"))
		}
	})
}

// goLoops runs the step "loops" of a late.Holder.
type goLoops struct {
	view   *client.PoolView
	states sync.Map // from a loop and a state, as in "worker served", to a bool
}

// Write takes the election's log.
func (l *goLoops) Write(line []byte) (int, error) {
	l.states.Store("election reported", true)
	return len(line), nil
}

func (l *goLoops) start(ctx context.Context, db *client.Client, name string, background *sync.WaitGroup) (err error) {
	run := func(loop string, f func(key string, report func(error)) error) {
		l.states.Store(loop+" running", true)
		background.Go(func() {
			err := f(name+":"+loop, func(error) { l.states.Store(loop+" reported", true) })
			l.states.Store(loop+" running", err == nil)
		})
	}
	run("election", func(key string, _ func(error)) error {
		return client.NewElection(db, key, client.ElectionConfig{ErrorLog: log.New(l, "", 0)}).Run(ctx, func(context.Context, *client.Lock) error {
			l.states.Store("election served", true)
			return nil
		})
	})
	run("watch", func(key string, report func(error)) error {
		for update, err := range client.WatchKey(ctx, db, key, client.WatchConfig{OnError: report}) {
			if err != nil {
				return err
			}
			if len(update.Events) > 0 {
				l.states.Store("watch served", true)
			}
		}
		return nil
	})
	run("worker", func(key string, report func(error)) error {
		return client.NewQueue(db, key, client.QueueConfig{OnError: report}).Work(ctx, 1, func(context.Context, client.Item) error {
			l.states.Store("worker served", true)
			return nil
		})
	})
	if l.view, err = client.NewPool(db, name+":view").View(ctx); err != nil {
		return err
	}
	context.AfterFunc(ctx, l.view.Close)
	run("view", func(string, func(error)) error {
		<-l.view.Done()
		return l.view.Err()
	})
	return nil
}

func (l *goLoops) list(state string) string {
	l.states.Store("view reported", l.view.Err() != nil)
	l.states.Store("view served", len(l.view.Members()) > 0)
	var found []string
	for _, loop := range []string{"election", "view", "watch", "worker"} {
		if has, _ := l.states.Load(loop + " " + state); has == true {
			found = append(found, loop)
		}
	}
	return cmp.Or(strings.Join(found, " "), "none")
}
