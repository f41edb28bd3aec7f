package load

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"coordd/client"
	"coordd/internal/resputil"
	"coordd/resp"
)

const (
	jobTries = 3
	// roundLimit is ample for a round: each crash costs a reservation's TTL. It counts from the end of the last
	// random delay of a job that ran beside the crashing one, since chance decides how often that happens.
	roundLimit = time.Minute
	// longestCrashDelay is the limit of such a delay (COMMANDS.md), and longestRetryDelay that after a failure.
	longestCrashDelay, longestRetryDelay = 1024 * time.Second, time.Second
	// stopLimit is the time limit of a job, the 7 s that a worker may take to stop, and time to finish dialing.
	stopLimit = 30 * time.Second
)

// failingJobs runs the Go client's worker on rounds of jobs, some of which fail, hang or kill it. No job may be
// lost. In a round without faults exactly the bad ones are dead-lettered, each with its error. The job that
// crashes takes far longer than a round to be given up, so it is left in its queue.
type failingJobs struct{ rounds atomic.Int64 }

// FailingJobs returns that crew.
func FailingJobs() Crew { return &failingJobs{} }

func (*failingJobs) name() string  { return "round of failing jobs" }
func (f *failingJobs) finish() int { return int(f.rounds.Load()) }
func (*failingJobs) keepLast()     {} // a fault shows the round

func (f *failingJobs) join(w *Workload) {
	operator := w.newResender(0)
	w.wg.Go(func() {
		operator.run(func() {
			operator.held.RUnlock() // a round may last as long as a fault
			defer operator.held.RLock()
			w.rounds.RLock()
			defer w.rounds.RUnlock()
			round := &jobRound{operator: operator, queue: fmt.Sprint("failing:", operator.count), done: map[string]bool{}}
			if round.run() {
				f.rounds.Add(1)
			}
		})
	})
}

// badJobs returns the jobs that never succeed, with a part of their errors.
func badJobs() map[string]string {
	return map[string]string{"fail": "boom", "panic": "panic: boom", "final": "for good", "hang": "time limit", "crash": "expired"}
}

// jobRound is one queue with its jobs.
type jobRound struct {
	operator     *resender
	queue        string
	hasCrashLeft bool
	delayedUntil time.Time // the end of the last crashDelay

	mu   sync.Mutex // guards done
	done map[string]bool
}

func (r *jobRound) ask(args ...string) (resp.Reply, fate) {
	r.operator.held.RLock()
	defer r.operator.held.RUnlock()
	return r.operator.exactlyOnce(args)
}

// run reports whether the round was checked.
func (r *jobRound) run() bool {
	c, began := r.operator, time.Now()
	jobs := []string{"good1", "good2", "good3", "good4", "fail", "panic", "final", "hang", "crash"}
	c.rand.Shuffle(len(jobs), func(i, j int) { jobs[i], jobs[j] = jobs[j], jobs[i] })
	if _, f := r.ask(append([]string{"LPUSH", r.queue}, jobs...)...); f != answered {
		return false
	}
	ctx, stop := context.WithCancel(context.Background())
	process := c.recruit(0, 1<<52)
	var stopped atomic.Bool
	go func() { // ends with ctx, unless the client is broken
		defer stopped.Store(true)
		r.work(ctx, process)
	}()
	settled := r.awaitSettled()
	stop()
	if !c.awaitCalm(stopLimit, stopped.Load) {
		c.Fault("failing jobs: the worker of %s has not stopped within %v", r.queue, stopLimit)
		return false
	}
	if !settled {
		info, _ := r.ask("QUEUEINFO", r.queue)
		hidden, _ := r.ask("RESERVEDSCAN", r.queue, "0")
		c.Fault("failing jobs: %s still has jobs after %v without faults: %q", r.queue, roundLimit, resp.Array(info, hidden).Append(nil, resp.Wire))
		return false
	}
	return r.check(jobs, c.Board.calmSince(began))
}

func (r *jobRound) awaitSettled() bool {
	for limit := roundLimit; limit > 0; limit = time.Until(r.delayedUntil.Add(roundLimit)) {
		if r.operator.awaitCalm(limit, r.isSettled) {
			return true
		}
	}
	return false
}

func (r *jobRound) isSettled() bool {
	time.Sleep(time.Second)
	info, f := r.ask("QUEUEINFO", r.queue)
	left := resputil.Field(info, "ready").Int + resputil.Field(info, "reserved").Int + resputil.Field(info, "delayed").Int
	if f != answered || left == 0 {
		return f == answered
	}
	page, f := r.ask("RESERVEDSCAN", r.queue, "0")
	if f != answered {
		return false
	}
	for _, row := range page.Elems[1].Elems {
		delay := crashDelay(row)
		if delay > 0 && delay > time.Until(r.delayedUntil) {
			r.delayedUntil = time.Now().Add(delay)
		}
	}
	r.hasCrashLeft = left == 1 && slices.ContainsFunc(page.Elems[1].Elems, isCrashingJob)
	return r.hasCrashLeft
}

func isCrashingJob(row resp.Reply) bool { return resputil.Field(row, "item").Str == "crash" }

// crashDelay returns how long the job in a row of RESERVEDSCAN still waits because another has crashed its worker.
func crashDelay(row resp.Reply) time.Duration {
	ttl := time.Duration(resputil.Field(row, "ttl").Int) * time.Millisecond
	isCrashDelay := resputil.Field(row, "state").Str == "delayed" && longestRetryDelay < ttl && ttl <= longestCrashDelay
	if !isCrashDelay || isCrashingJob(row) {
		return 0
	}
	return ttl
}

// work starts a worker with a new client after each crash, until ctx ends.
func (r *jobRound) work(ctx context.Context, process *worker) {
	cfg := client.QueueConfig{
		Lease: 3 * time.Second, MaxTries: jobTries, Timeout: time.Second, RetryDelay: 50 * time.Millisecond, MaxRetryDelay: longestRetryDelay,
		ErrorLog: log.New(io.Discard, "", 0),
	}
	for ; ctx.Err() == nil; time.Sleep(dialPause) {
		alive, die := context.WithCancel(context.Background())
		if db := process.dialGo(alive, 0); db != nil {
			_ = client.NewQueue(db, r.queue, cfg).Work(ctx, 3, func(_ context.Context, item client.Item) error {
				return r.handle(alive, item.Value, func() { db.Close() })
			})
		}
		die()
	}
}

func (r *jobRound) handle(alive context.Context, job string, crash func()) error {
	time.Sleep(200 * time.Millisecond)
	switch job {
	case "fail":
		return errors.New("boom")
	case "panic":
		panic("boom")
	case "final":
		return client.Permanent(errors.New("for good"))
	case "crash":
		crash()
		return errors.New("no server hears this")
	case "hang":
		<-alive.Done()
		return errors.New("too late")
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.done[job] = true
	return nil
}

// check compares the dead letters with the jobs, and reports whether it could read them.
func (r *jobRound) check(jobs []string, calm bool) bool {
	c := r.operator
	page, f := r.ask("DEADSCAN", r.queue, "0", "COUNT", "100")
	if f != answered {
		return false
	}
	var dead, reasons []string
	for _, row := range page.Elems[1].Elems {
		dead = append(dead, resputil.Field(row, "item").Str)
		reasons = append(reasons, resputil.Field(row, "error").Str)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, job := range jobs {
		at := slices.Index(dead, job)
		want, isBad := badJobs()[job]
		switch {
		case job == "crash" && r.hasCrashLeft && at < 0:
		case at < 0 && !r.done[job]:
			c.Fault("failing jobs: %s has lost %s", r.queue, job)
		case at < 0:
		case slices.Contains(dead[at+1:], job):
			c.Fault("failing jobs: %s has dead-lettered %s twice", r.queue, job)
		case reasons[at] == "", calm && (!isBad || !strings.Contains(reasons[at], want)):
			c.Fault("failing jobs: %s has dead-lettered %s with the error %q (without faults: %v)", r.queue, job, reasons[at], calm)
		}
	}
	return true
}
