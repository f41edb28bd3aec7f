package upgrade

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/integration/internal/build"
	"coordd/internal/features"
	"coordd/internal/testing/testrig/cluster"
)

// recipes has one use of each of the Go client's ways to send a first request.
var recipes = map[string]func(context.Context, client.Doer) error{
	"lock": func(ctx context.Context, db client.Doer) error {
		lock, err := client.Acquire(ctx, db, "door", client.LockConfig{})
		if err != nil {
			return err
		}
		return errors.Join(lock.KeepUntil(ctx, time.Now()), lock.Unlock())
	},
	"member": func(ctx context.Context, db client.Doer) error {
		member, err := client.NewPool(db, "web").Register(ctx, "a", client.MemberConfig{})
		if err != nil {
			return err
		}
		return member.Leave(ctx)
	},
	"view": func(ctx context.Context, db client.Doer) error {
		view, err := client.NewPool(db, "web").View(ctx)
		if err == nil {
			view.Close()
		}
		return err
	},
	"worker": func(ctx context.Context, db client.Doer) error {
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		q := client.NewQueue(db, "jobs", client.QueueConfig{})
		pushed := q.Push(ctx, "a")
		return errors.Join(pushed, q.Work(ctx, 1, func(context.Context, client.Item) error {
			stop()
			return nil
		}))
	},
}

// The client's user may not run INFO. Its own go-redis clients outlive the upgrade of their server.
func TestGoClientWithReleases(t *testing.T) {
	if testing.Short() {
		t.Skip("needs the releases from git history")
	}
	current := build.Current(t).Build(t)
	for _, release := range releasesToRun() {
		t.Run(release.Version, func(t *testing.T) {
			t.Parallel()
			c := cluster.Start(t, cluster.Options{Binary: release.Source(t).Build(t), Nodes: 1})
			n := c.Nodes[0]
			n.Do(t, "ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "-info")
			plain := redis.NewClient(&redis.Options{Addr: n.Addr, Username: "app", Password: "secret"})
			defer plain.Close()
			clustered := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{n.Addr}, Username: "app", Password: "secret"})
			defer clustered.Close()

			var want error
			if release.FeatureVersion < features.Oldest {
				want = client.ErrServerTooOld
			}
			useClients(t, n, want, plain, clustered)
			useCommandLine(t, current, n, want)
			n.Stop(t)
			n.Binary = current
			n.Start(t)
			n.WaitReady(t)
			c.WaitUpgraded(t)
			useClients(t, n, nil, plain, clustered)
		})
	}
}

// useCommandLine expects one result of a command with a session, a listing and an export.
func useCommandLine(t *testing.T, binary string, n *cluster.Node, want error) {
	t.Helper()
	for _, line := range []string{"lock door -- true", "queue list", "export " + filepath.Join(t.TempDir(), "dump.rdb")} {
		spec := cluster.Spec{Path: binary, Args: strings.Fields(line), Env: []string{"COORDD_ADDR=redis://app:secret@" + n.Addr, "PATH=" + os.Getenv("PATH")}}
		_, diag, code, err := cluster.Run(spec, "", time.Minute)
		switch {
		case err != nil:
			t.Fatal(err)
		case want == nil && code != 0, want != nil && !strings.Contains(diag, want.Error()):
			t.Errorf("coordd %s: exit status %d, want %v:\n%s", line, code, want, diag)
		}
	}
}

// useClients expects one result of Dial, and of each recipe on each client.
func useClients(t *testing.T, n *cluster.Node, want error, clients ...client.Doer) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	dialed, err := client.Dial(ctx, []string{n.Addr}, client.DialConfig{Username: "app", Password: "secret"})
	if !errors.Is(err, want) {
		t.Errorf("Dial: got %v, want %v", err, want)
	}
	if err == nil {
		defer dialed.Close()
		clients = append(clients, dialed)
	}
	for _, db := range clients {
		for name, use := range recipes {
			if err := use(ctx, db); !errors.Is(err, want) || ctx.Err() != nil {
				t.Fatalf("%s on a %T: got %v, want %v (context: %v)", name, db, err, want, ctx.Err())
			}
		}
	}
}

// requireOnlyWorkersRefused uses each recipe on a cluster that is held below the feature version which workers need.
func requireOnlyWorkersRefused(t *testing.T, n *cluster.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	db, err := client.Dial(ctx, []string{n.Addr}, client.DialConfig{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	want := map[string]error{"worker": client.ErrServerTooOld}
	for name, use := range recipes {
		if err := use(ctx, db); !errors.Is(err, want[name]) {
			t.Errorf("%s: got %v, want %v", name, err, want[name])
		}
	}
}
