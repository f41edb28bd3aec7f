package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"

	"coordd/resp"
)

// A setter writes the key with the given number over its own connection.
type setter func(number int) error

// timedSet sends SETs for a fixed time: in a closed loop, or at a rate per second if that is not 0.
// The endpoints are etcd's, or the redis:// URL of coordd's leader.
func timedSet(ctx context.Context, endpoints []string, clients int, duration time.Duration, rate float64) (outcome, error) {
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	connect := connectRESP
	leader, isRESP := strings.CutPrefix(endpoints[0], "redis://")
	var err error
	if !isRESP {
		connect = connectEtcd
		if leader, err = findLeader(ctx, endpoints); err != nil {
			return outcome{}, err
		}
	}
	setters := make([]setter, clients)
	for i := range setters {
		if setters[i], err = connect(ctx, leader); err != nil {
			return outcome{}, err
		}
	}
	// etcd's client connects on first use.
	if _, err := closedLoop(setters, duration/10); err != nil {
		return outcome{}, err
	}
	if rate > 0 {
		return openLoop(setters, duration, rate)
	}
	return closedLoop(setters, duration)
}

func connectEtcd(ctx context.Context, endpoint string) (setter, error) {
	db, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, DialTimeout: dialTimeout, Context: ctx})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { db.Close() })
	return func(number int) error {
		_, err := db.Put(ctx, key(number), value)
		return err
	}, nil
}

func connectRESP(ctx context.Context, addr string) (setter, error) {
	c, err := resp.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { c.Close() })
	return func(number int) error {
		reply, err := c.Do("SET", key(number), value)
		if err == nil && reply.IsError() {
			return errors.New(reply.Str)
		}
		return err
	}, nil
}

func key(number int) string { return fmt.Sprintf("key:%012d", number%keyspace) }

// closedLoop has each client send its next request when it has the last reply. Each sends at least one.
func closedLoop(setters []setter, duration time.Duration) (outcome, error) {
	took, errs := make([][]time.Duration, len(setters)), make([]error, len(setters))
	var all sync.WaitGroup
	began := time.Now()
	for client, set := range setters {
		all.Go(func() {
			for more := true; more; more = errs[client] == nil && time.Since(began) < duration {
				at := time.Now()
				errs[client] = set(rand.IntN(keyspace))
				took[client] = append(took[client], time.Since(at))
			}
		})
	}
	all.Wait()
	return gather(took, errs, time.Since(began))
}

// openLoop schedules requests as a Poisson process and gives them to the clients in rotation.
// Latency counts from the scheduled time, so it includes any wait for the client's last request.
func openLoop(setters []setter, duration time.Duration, rate float64) (outcome, error) {
	random := rand.New(rand.NewPCG(1, 1)) // every system gets the same arrivals
	var arrivals []time.Duration
	for at := time.Duration(0); at < duration; at += time.Duration(random.ExpFloat64() / rate * float64(time.Second)) {
		arrivals = append(arrivals, at)
	}
	took, errs := make([][]time.Duration, len(setters)), make([]error, len(setters))
	queues := make([]chan time.Time, len(setters))
	var all sync.WaitGroup
	for client, set := range setters {
		queues[client] = make(chan time.Time, len(arrivals)/len(setters)+1)
		all.Go(func() {
			for due := range queues[client] {
				if errs[client] = set(rand.IntN(keyspace)); errs[client] != nil {
					return
				}
				took[client] = append(took[client], time.Since(due))
			}
		})
	}
	began := time.Now()
	for i, at := range arrivals {
		sleepUntil(began.Add(at))
		queues[i%len(queues)] <- began.Add(at)
	}
	for _, queue := range queues {
		close(queue)
	}
	all.Wait()
	return gather(took, errs, time.Since(began))
}

// sleepUntil uses select(2), because time.Sleep is late by up to a millisecond in an idle process.
func sleepUntil(due time.Time) {
	for left := time.Until(due); left > 0; left = time.Until(due) {
		wait := unix.NsecToTimeval(int64(left))
		_, _ = unix.Select(0, nil, nil, nil, &wait) // the loop resumes after a signal
	}
}
