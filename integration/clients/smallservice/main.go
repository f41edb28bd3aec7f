// Command smallservice is the Go program of docs/guides/SERVICE.md. Usage: smallservice NODES ADDRESS
package main

// doc: service-go
import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"coordd/client"
)

func main() {
	if err := run(strings.Split(os.Args[1], ","), os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func run(nodes []string, address string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	db, err := client.Dial(ctx, nodes, client.DialConfig{Password: os.Getenv("COORDD_PASSWORD")})
	if err != nil {
		return err
	}
	defer db.Close()
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	member, err := client.NewPool(db, "svc:web").Register(ctx, address, client.MemberConfig{Weight: 1})
	if err != nil {
		return err
	}

	server := &http.Server{Handler: http.HandlerFunc(hello), ReadHeaderTimeout: 10 * time.Second}
	queue := client.NewQueue(db, "mail", client.QueueConfig{Timeout: 20 * time.Second, StopTimeout: 25 * time.Second})
	election := client.NewElection(db, "planner", client.ElectionConfig{ID: address})
	tasks, running := errgroup.WithContext(ctx)
	tasks.Go(func() error { return server.Serve(listener) })
	tasks.Go(func() error { return queue.Work(running, 4, sendMail) })
	tasks.Go(func() error { return election.Run(running, plan) })
	<-running.Done() // a signal, or a task has failed

	stopping, cancel := context.WithTimeout(context.Background(), 25*time.Second)
	defer cancel()
	if ctx.Err() != nil {
		err = member.Leave(stopping)
	} else {
		err = context.Cause(running)
		err = errors.Join(err, member.Fail(stopping, err.Error()))
	}
	err = errors.Join(err, server.Shutdown(stopping))
	_ = tasks.Wait() // the errors only say that they were stopped
	return err
}

func hello(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "hello") }

func sendMail(_ context.Context, item client.Item) error {
	fmt.Println("sending", item.Value)
	time.Sleep(time.Second) // your work
	fmt.Println("sent", item.Value)
	return nil
}

func plan(ctx context.Context, term *client.Lock) error {
	for ctx.Err() == nil { // ends at a signal, and before another copy can lead
		if err := term.Fence(ctx, "INCR", "plans").Err(); err != nil {
			return err
		}
		time.Sleep(500 * time.Millisecond)
	}
	return nil
}

// end
