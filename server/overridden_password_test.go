package server_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"coordd/server"
)

func TestANodeWithAPasswordNeverStartsOpen(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		setting, users string
		refused        bool
	}{
		{"aclfile", "", true},
		{"aclfile", "user app on >y", true},
		{"aclfile", "user default on nopass ~* &* +@all", true},
		{"config", "user default on nopass ~* &* +@all", true},
		{"config", "user default on nopass ~* +@read", true},
		{"config", "user app on >y", false},
		{"aclfile", "user default on >y ~* &* +@all", false},
		{"aclfile", "user default off", false},
	} {
		t.Run(c.setting+": "+c.users, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "users")
			must(t, os.WriteFile(file, []byte(c.users), 0o600))
			cfg := server.Config{Dir: t.TempDir(), Addr: anyPort, Password: "x", Settings: map[string]string{c.setting: file}}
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
