package server_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server"
)

func TestANodeWithAPasswordNeverStartsOpen(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, c := range []struct {
		setting, users  string
		refused, hasRun bool
	}{
		{"aclfile", "", true, false},
		{"aclfile", "user app on >y", true, false},
		{"aclfile", "user app on >y", true, true},
		{"aclfile", "user default on nopass ~* &* +@all", true, false},
		{"config", "user default on nopass ~* &* +@all", true, false},
		{"config", "user default on nopass ~* +@read", true, false},
		{"config", "user app on >y", false, false},
		{"aclfile", "user default on >y ~* &* +@all", false, false},
		{"aclfile", "user default off", false, false},
	} {
		t.Run(c.setting+": "+c.users, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "users")
			must(t, os.WriteFile(file, []byte(c.users), 0o600))
			cfg := server.Config{Dir: t.TempDir(), Addr: anyPort, Password: "x", Settings: map[string]string{c.setting: file}}
			if c.hasRun {
				before := cfg
				before.Settings = nil
				srv := start(t, before)
				must(t, connect(t, redis.Options{Addr: srv.Addr(), Password: "x"}).Set(t.Context(), "key", 1, 0).Err())
				testwait.Until(t, "the password to be remembered", func() bool {
					_, err := os.Stat(filepath.Join(cfg.Dir, "users.json"))
					return err == nil
				})
				must(t, srv.Close())
			}
			if c.refused {
				if _, err := server.Start(t.Context(), cfg); !strings.Contains(fmt.Sprint(err), "remove requirepass") {
					t.Fatalf("the start gives %v", err)
				}
				must(t, os.WriteFile(file, []byte("user default on >x ~* &* +@all"), 0o600))
			}
			wantRefusal(t, dial(t, start(t, cfg)).Get(t.Context(), "key").Err(), "NOAUTH")
		})
	}
}
