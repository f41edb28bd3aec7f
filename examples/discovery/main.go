// Command discovery registers two HTTP servers under leases, follows their pool and
// balances requests over it. A server that crashes is skipped at once, and one whose
// lease ends leaves the pool.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"time"

	"coordd/client"
)

func main() {
	flag.Parse()
	addr := cmp.Or(flag.Arg(0), os.Getenv("COORDD_ADDR"), "127.0.0.1:6379")
	if err := run(context.Background(), addr); err != nil {
		fmt.Fprintln(os.Stderr, "discovery:", err)
		os.Exit(1)
	}
}

// doc: register-go
// register keeps addr in the pool until ctx ends or the lease is lost.
func register(ctx context.Context, db client.Doer, pool *client.Pool, addr string) error {
	lease, err := client.Grant(ctx, db, client.LeaseConfig{TTL: 10 * time.Second, Name: addr})
	if err != nil {
		return err
	}
	defer lease.Revoke()
	if _, err := pool.Register(ctx, addr, client.MemberConfig{Weight: 1, Lease: lease}); err != nil {
		return err
	}
	alive := lease.Context(ctx)
	<-alive.Done()
	return context.Cause(alive) // after client.ErrLost, call register again
}

// end

// awaitSize returns when the pool has n members.
func awaitSize(ctx context.Context, pool *client.Pool, n int) error {
	// doc: view-go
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
	// end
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

func run(ctx context.Context, addr string) error {
	db, err := client.Dial(ctx, strings.Split(addr, ","), client.DialConfig{})
	if err != nil {
		return err
	}
	defer db.Close()
	const name = "example:web"
	if err := db.Del(ctx, name).Err(); err != nil {
		return err
	}
	pool := client.NewPool(db, name)
	var registered sync.WaitGroup
	defer registered.Wait()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	start := func(ctx context.Context, name string) *httptest.Server {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, name) }))
		registered.Go(func() {
			if err := register(ctx, db, pool, server.Listener.Addr().String()); !errors.Is(err, context.Canceled) {
				fail(err)
			}
		})
		return server
	}
	secondCtx, deregister := context.WithCancel(ctx)
	defer deregister()
	first, second := start(ctx, "app-1"), start(secondCtx, "app-2")
	defer first.Close()
	if err := awaitSize(ctx, pool, 2); err != nil {
		return err
	}
	if err := expectAnswers(pool, "both are up:", "map[app-1:2 app-2:2]"); err != nil {
		return err
	}
	second.Close()
	if err := expectAnswers(pool, "app-2 has crashed:", "map[app-1:4]"); err != nil {
		return err
	}
	deregister()
	if err := awaitSize(ctx, pool, 1); err != nil {
		return err
	}
	fmt.Println("app-2 has left the pool")
	return nil
}
