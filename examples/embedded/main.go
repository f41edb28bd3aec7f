// Embedded needs no separate server. Each of three copies embeds a coordd node; together
// they elect a leader that produces jobs, and share the queue. Run in three terminals:
//
//	go run ./examples/embedded -id 1
//	go run ./examples/embedded -id 2
//	go run ./examples/embedded -id 3
//
// Stop the leader and another copy takes over. For a rolling replacement, run all copies with
// -leave: start -id 4 with a fourth address in -peers, and then stop one of the others.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"coordd/client"
	"coordd/server"
)

func main() {
	id := flag.Int("id", 0, "position of this copy in -peers, from 1")
	list := flag.String("peers", "127.0.0.1:17101,127.0.0.1:17102,127.0.0.1:17103", "peer addresses of all copies")
	dir := flag.String("dir", "coordd-local/embedded", "parent of the data directories")
	leave := flag.Bool("leave", false, "leave the cluster for good when stopped")
	flag.Parse()
	peers := strings.Split(*list, ",")
	if *id < 1 || *id > len(peers) {
		log.Fatalf("-id must be from 1 to %d", len(peers))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	name := fmt.Sprint("copy-", *id)
	cfg := server.Config{
		Dir: filepath.Join(*dir, name), NoClientPort: true,
		PeerAddr: peers[*id-1], BootstrapExpect: min(3, len(peers)), Join: peers,
	}
	srv, err := server.Start(ctx, cfg) // the first start waits for the other copies
	if err != nil {
		log.Fatal(err)
	}
	if err = run(ctx, name, srv); ctx.Err() != nil {
		err = nil // stopped by a signal
	}
	if err == nil && *leave {
		leaving, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		err = srv.Leave(leaving)
	}
	if err := errors.Join(err, srv.Close()); err != nil {
		log.Fatal(err)
	}
}

// run returns once the copy has given up its term and its job, for which it needs the node.
func run(ctx context.Context, name string, srv *server.Server) error {
	db, err := client.DialLocal(ctx, srv, client.DialConfig{})
	if err != nil {
		return err
	}
	defer db.Close()

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs := make(chan error)
	go func() {
		errs <- client.NewElection(db, "producer", client.ElectionConfig{ID: name, TTL: 3 * time.Second}).Run(ctx, produce)
	}()
	go func() {
		cfg := client.QueueConfig{MaxTries: 10, MaxRetryDelay: 5 * time.Minute, Timeout: time.Minute}
		errs <- client.NewQueue(db, "jobs", cfg).Work(ctx, 1, func(_ context.Context, job client.Item) error {
			fmt.Println(name, "handled job", job.Value)
			return nil
		})
	}()
	err = <-errs
	cancel()
	<-errs
	return cmp.Or(srv.Err(), err)
}

// produce queues jobs while this copy leads. Fencing rejects the writes of a deposed leader.
func produce(ctx context.Context, term *client.Lock) error {
	fmt.Println("elected leader with token", term.Token())
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(200 * time.Millisecond):
		}
		if err := term.Fence(ctx, "LPUSH", "jobs", fmt.Sprintf("%d.%d", term.Token(), n)).Err(); err != nil {
			log.Print("queueing a job: ", err)
		}
	}
}
