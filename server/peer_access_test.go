package server_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/short"
	"coordd/server"
)

const peerAdvice = "cluster-secret-file"

// closingCommands each make clients need a password.
var closingCommands = []string{"CONFIG SET requirepass x", "ACL SETUSER default >x", "ACL SETUSER default off", "ACL SETUSER default -@all +ping +acl|whoami", "ACL SETUSER default -@admin"}

func joinerOf(t *testing.T, srv *server.Server) server.Config {
	return server.Config{Dir: t.TempDir(), Addr: anyPort, Join: []string{srv.PeerAddr()}}
}

func TestASingleNodeWithAPasswordAdmitsNoPeer(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, command := range append([]string{""}, closingCommands...) {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			cfg := server.Config{Dir: t.TempDir(), Addr: anyPort}
			if command == "" {
				cfg.Password = "x"
			}
			srv := start(t, cfg)
			admin := connect(t, redis.Options{Addr: srv.Addr(), Password: cfg.Password, PoolSize: 1})
			must(t, runLine(admin, "ACL SETUSER admin on >y +@all").Err())
			admin = connect(t, redis.Options{Addr: srv.Addr(), Username: "admin", Password: "y"})
			if command != "" {
				must(t, runLine(admin, command).Err())
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if joined, err := server.Start(ctx, joinerOf(t, srv)); err == nil {
				joined.Close()
				t.Fatal("a node without the password has joined")
			}
			must(t, runLine(admin, "ACL SETUSER default on nopass +@all").Err())
			start(t, joinerOf(t, srv))
		})
	}
}

func TestAClusterWithoutPeerAuthenticationGetsNoPassword(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	cfg := server.Config{Dir: t.TempDir(), Addr: anyPort}
	srv := start(t, cfg)
	refuseStart := func(cfg server.Config) {
		t.Helper()
		cfg.Password = "x"
		if _, err := server.Start(t.Context(), cfg); !strings.Contains(fmt.Sprint(err), peerAdvice) {
			t.Errorf("the start gives %v", err)
		}
	}
	refuseStart(joinerOf(t, srv))

	start(t, joinerOf(t, srv))
	db := dial(t, srv)
	for _, command := range closingCommands {
		wantRefusal(t, runLine(db, command).Err(), peerAdvice)
	}
	must(t, runLine(db, "ACL SETUSER app on >x").Err())
	must(t, runLine(db, "ACL SETUSER default -flushall").Err()) // any client can undo this
	must(t, srv.Close())
	refuseStart(cfg) // it has no join list, but its directory has a member
}
