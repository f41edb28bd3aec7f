package simulation

import (
	"context"
	"errors"
	"fmt"
	"log"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"coordd/client"
	"coordd/integration/internal/late"
	"coordd/integration/internal/sim"
)

func TestFailingJobsOfTheGoClient(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) { runJobCases(t, c, late.JobCases()) })
}

func TestFailingJobsOfTheGoClientWithARestrictedUser(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) { runJobCases(t, c, late.RestrictedJobCases()) })
}

func TestFailingJobsOfTheGoClientWithASelector(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) { runJobCases(t, c, late.SelectorJobCases()) })
}

func TestLongJobsOfTheGoClient(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) { runJobCases(t, c, late.LongJobCases()) })
}

func runJobCases(t *testing.T, c *sim.Cluster, cases []late.Case) {
	var all sync.WaitGroup
	defer all.Wait()
	for i, jobCase := range cases {
		var proxy late.Proxy
		operator := c.Nodes[i%3].Dial(t)
		w := goWorker{dial: func() *client.Client { return dialThrough(t, c, c.Nodes[i%2], &proxy) }, ended: make(chan struct{})}
		all.Go(func() {
			defer w.close()
			if err := jobCase.Run(fmt.Sprint("jobs", i), w.do, &proxy, operator); err != nil {
				t.Error(err)
			}
		})
	}
}

// goWorker implements late.Holder for late.JobCases.
type goWorker struct {
	dial        func() *client.Client
	ended       chan struct{} // closed at the end of the case
	names       []string
	concurrency int
	restart     time.Duration // after a crash
	cfg         client.QueueConfig

	mu       sync.Mutex // guards all below, and the counts of process
	process  *workerProcess
	log      strings.Builder
	failures int
}

// workerProcess is a goWorker from one crash to the next.
type workerProcess struct {
	db            *client.Client
	ctx           context.Context
	stop          context.CancelFunc
	results       chan error
	running, most int
}

// Write takes the log.
func (w *goWorker) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.log.Write(line)
}

func (w *goWorker) configure(args []string) {
	options := map[string]string{}
	for _, option := range args[2:] {
		name, value, _ := strings.Cut(option, "=")
		options[name] = value
	}
	w.names = strings.Split(args[0], "+")
	w.concurrency, _ = strconv.Atoi(args[1])
	w.cfg = client.QueueConfig{
		Lease: milliseconds(options["ttl"]), Timeout: milliseconds(options["timeout"]), Worker: options["worker"],
		RetryDelay: milliseconds(options["delay"]), MaxRetryDelay: milliseconds(options["max-delay"]), RetryFirst: options["first"] != "",
		StopTimeout: milliseconds(options["stop-timeout"]), ErrorLog: log.New(w, "", 0),
		OnFailure: func(client.Item, error) {
			w.mu.Lock()
			w.failures++
			w.mu.Unlock()
			if options["hook"] == "hang" {
				<-w.ended
			}
		},
	}
	w.restart = milliseconds(options["restart"])
	w.cfg.MaxTries, _ = strconv.Atoi(options["tries"])
}

func milliseconds(text string) time.Duration {
	n, _ := strconv.Atoi(text)
	return time.Duration(n) * time.Millisecond
}

func (w *goWorker) start() {
	ctx, stop := context.WithCancel(context.Background())
	p := &workerProcess{db: w.dial(), ctx: ctx, stop: stop, results: make(chan error, len(w.names))}
	w.mu.Lock()
	w.process = p
	w.mu.Unlock()
	for _, name := range w.names {
		go func() { p.results <- w.work(p, name) }()
	}
}

func (w *goWorker) work(p *workerProcess, name string) error {
	return client.NewQueue(p.db, name, w.cfg).Work(p.ctx, w.concurrency, func(ctx context.Context, item client.Item) error {
		w.count(p, 1)
		defer w.count(p, -1)
		return w.handle(ctx, p, name, item)
	})
}

func (w *goWorker) count(p *workerProcess, change int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p.running += change
	p.most = max(p.most, p.running)
}

func (w *goWorker) handle(ctx context.Context, p *workerProcess, name string, item client.Item) error {
	word, ms, _ := strings.Cut(item.Value, ":")
	p.db.RPush(context.Background(), name+":log", fmt.Sprint(item.Value, "/", item.Tries))
	isUp := func() bool { return p.db.Exists(context.Background(), name+":up").Val() == 1 }
	switch {
	case word == "named":
		p.db.SAdd(context.Background(), name+":names", fmt.Sprint(item.ID, "@", item.Enqueued.UnixMilli()))
	case word == "locked":
		return writeUnderLock(ctx, p.db, name)
	case word == "after":
		return client.RetryAfter(milliseconds(ms), nil)
	case word == "later" && !isUp():
		return client.Postpone(milliseconds(ms))
	}
	if !w.pause(milliseconds(ms)) {
		return nil
	}
	for word == "slow" && !isUp() {
		if !w.pause(100 * time.Millisecond) {
			return nil
		}
	}
	switch {
	case word == "good", word == "slow", word == "later", (word == "needs" || word == "named") && isUp():
		return nil
	case word == "quit":
		<-ctx.Done()
		return nil
	case word == "panic":
		panic("boom")
	case word == "final":
		return client.Permanent(errors.New("boom"))
	case word == "wrapped":
		return fmt.Errorf("outer: %w", client.Permanent(errors.New("boom")))
	case word == "grouped":
		return errors.Join(errors.New("ordinary"), client.Permanent(errors.New("boom")))
	case word == "crash":
		p.db.Close()
		p.stop()
		if w.pause(w.restart) {
			w.start()
		}
		<-w.ended
	case word == "hang":
		<-w.ended
	}
	return errors.New("boom")
}

func writeUnderLock(ctx context.Context, db *client.Client, queue string) error {
	lock, err := client.Acquire(ctx, db, queue+":lock", client.LockConfig{})
	if err != nil {
		return err
	}
	return errors.Join(db.Incr(context.Background(), queue+":writes").Err(), lock.Unlock())
}

// pause is a job's work, in simulated time. It returns false if the case has ended meanwhile.
func (w *goWorker) pause(length time.Duration) bool {
	select {
	case <-time.After(length):
		return true
	case <-w.ended:
		return false
	}
}

func (w *goWorker) do(step string) string {
	args := strings.Fields(step)
	if args[0] == "work" {
		w.configure(args[1:])
		w.start()
		return "started"
	}
	w.mu.Lock()
	p, text, failures, most := w.process, w.log.String(), w.failures, w.process.most
	w.mu.Unlock()
	switch args[0] {
	case "also":
		go w.work(p, args[1])
		return "started"
	case "enqueue":
		return answer(client.NewQueue(p.db, args[1], w.cfg).Push(p.ctx, args[2]), "pushed")
	case "unique":
		added, err := client.NewQueue(p.db, args[1], w.cfg).PushUnique(p.ctx, args[2], args[3], milliseconds(args[4]))
		return answer(err, map[bool]string{true: "added", false: "duplicate"}[added])
	case "limit":
		rate, _ := strconv.Atoi(args[2])
		concurrency, _ := strconv.Atoi(args[4])
		limits := client.QueueLimits{Rate: rate, Per: milliseconds(args[3]), Concurrency: concurrency}
		return answer(client.NewQueue(p.db, args[1], w.cfg).SetLimits(p.ctx, limits), "limited")
	case "logs":
		return yesIf(strings.Contains(strings.ToLower(text), strings.Join(args[1:], " ")))
	case "stack":
		return yesIf(strings.Contains(text, "(*goWorker).handle"))
	case "failures":
		return strconv.Itoa(failures)
	case "most":
		return strconv.Itoa(most)
	case "logged":
		if regexp.MustCompile(w.names[0]+`.*job "\w+", ticket \d+, try 2`).MatchString(text) && !strings.Contains(text, "fail:0") {
			return "yes"
		}
		return text
	}
	p.stop()
	for range w.names {
		if err := <-p.results; err != nil {
			return err.Error()
		}
	}
	return "stopped"
}

// answer returns the text of an error, or else success.
func answer(err error, success string) string {
	if err != nil {
		return err.Error()
	}
	return success
}

func yesIf(condition bool) string {
	if condition {
		return "yes"
	}
	return "no"
}

func (w *goWorker) close() {
	w.mu.Lock()
	p := w.process
	w.mu.Unlock()
	if p == nil {
		return
	}
	p.stop()
	p.db.Close()
	close(w.ended)
	time.Sleep(10 * time.Second) // in simulated time: abandoned handlers and requests must end before the simulation does
}
