// Command discovery registers two HTTP servers, follows their pool and balances requests
// over it. A server that breaks is skipped at once, and one that stops leaves the pool.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"coordd/client"
)

const name = "example:web"

func main() {
	as := flag.String("as", "", "be a server of this name, until SIGTERM")
	flag.Parse()
	addr := cmp.Or(flag.Arg(0), os.Getenv("COORDD_ADDR"), "127.0.0.1:6379")
	if err := start(context.Background(), addr, *as); err != nil {
		fmt.Fprintln(os.Stderr, "discovery:", err)
		os.Exit(1)
	}
}

func start(ctx context.Context, addr, as string) error {
	db, err := client.Dial(ctx, strings.Split(addr, ","), client.DialConfig{})
	if err != nil {
		return err
	}
	defer db.Close()
	pool := client.NewPool(db, name)
	if as != "" {
		return (&app{name: as}).run(ctx, pool)
	}
	if err := db.Del(ctx, name).Err(); err != nil {
		return err
	}
	return run(ctx, pool)
}

// app answers with its name, or hangs up once it is broken.
type app struct {
	name   string
	broken atomic.Bool
}

func (a *app) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	if a.broken.Load() {
		panic(http.ErrAbortHandler)
	}
	fmt.Fprint(w, a.name)
}

func (a *app) run(ctx context.Context, pool *client.Pool) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer listener.Close()
	return serve(ctx, pool, &http.Server{Handler: a, ReadHeaderTimeout: time.Minute}, listener)
}

// serve keeps a server in the pool until it fails, ctx ends or a signal asks it to stop.
func serve(ctx context.Context, pool *client.Pool, server *http.Server, listener net.Listener) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM, os.Interrupt)
	defer stop()
	member, err := pool.Register(ctx, listener.Addr().String(), client.MemberConfig{Weight: 1, TTL: 10 * time.Second})
	if errors.Is(err, context.Canceled) {
		return nil // it was asked to stop while it registered
	}
	if err != nil {
		return err
	}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return errors.Join(err, member.Fail(ctx, err.Error()))
	case <-ctx.Done():
		stopping, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		left := member.Leave(stopping) // first, so that no new requests arrive
		return errors.Join(left, server.Shutdown(stopping))
	}
}

// awaitSize returns when the pool has n members.
func awaitSize(ctx context.Context, pool *client.Pool, n int) error {
	view, err := pool.View(ctx)
	if err != nil {
		return err
	}
	defer view.Close()
	for {
		changed := view.Changed()
		if members := view.Members(); len(members) == n { // address -> weight
			return nil
		}
		select {
		case <-changed:
		case <-view.Done():
			return view.Err()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// get sends one request to the pool and returns the response body.
func get(pool *client.Pool) (string, error) {
	// doc: call-go
	web := &http.Client{Transport: client.NewTransport(pool, client.TransportConfig{Host: "web"})}
	resp, err := web.Get("http://web/hello")
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	// end
	body, err := io.ReadAll(resp.Body)
	return string(body), err
}

func expectAnswers(pool *client.Pool, when, want string) error {
	answers := map[string]int{}
	for range 4 {
		name, err := get(pool)
		if err != nil {
			return err
		}
		answers[name]++
	}
	fmt.Println(when, answers)
	if fmt.Sprint(answers) != want {
		return fmt.Errorf("want %s", want)
	}
	return nil
}

func run(ctx context.Context, pool *client.Pool) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	launch := func(ctx context.Context, a *app) {
		running.Go(func() {
			if err := a.run(ctx, pool); err != nil {
				fail(err)
			}
		})
	}
	second := &app{name: "app-2"}
	secondCtx, stopSecond := context.WithCancel(ctx)
	defer stopSecond()
	launch(ctx, &app{name: "app-1"})
	launch(secondCtx, second)
	if err := awaitSize(ctx, pool, 2); err != nil {
		return err
	}
	if err := expectAnswers(pool, "both are up:", "map[app-1:2 app-2:2]"); err != nil {
		return err
	}
	second.broken.Store(true)
	if err := expectAnswers(pool, "app-2 is broken:", "map[app-1:4]"); err != nil {
		return err
	}
	stopSecond()
	if err := awaitSize(ctx, pool, 1); err != nil {
		return err
	}
	fmt.Println("app-2 has left the pool")
	return nil
}
