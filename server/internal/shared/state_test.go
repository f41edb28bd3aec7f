package shared

import (
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/acl"
	"coordd/frontend/config"
	"coordd/server/internal/settings"
)

// load returns the State of a node that has not started.
func load(t *testing.T, conf settings.Settings) (*State, error) {
	t.Helper()
	live, err := config.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	var table *commands.Table
	s, err := New(Config{Settings: &conf, Live: live, Log: slog.New(slog.DiscardHandler), ACL: acl.Config{
		Table:      func() *commands.Table { return table },
		Clients:    func() []*core.Client { return nil },
		Find:       func(int64) *core.Client { return nil },
		Topics:     func(*core.Client) (_, _ []string) { return nil, nil },
		Reconsider: func(*core.Client) (_ core.Denial, _ bool) { return },
		Origin:     "test",
	}})
	if err != nil {
		t.Fatal(err)
	}
	table = commands.NewTable(append(commands.DataGroups(), s.Users.Groups()...)...)
	return s, s.Load()
}

// The cache applies before the log is replayed, and older log entries do not replace it.
func TestStateFilesSurviveRestart(t *testing.T) {
	dir := t.TempDir()
	s, err := load(t, settings.Settings{Dir: dir})
	if err != nil {
		t.Fatalf("on an empty directory: %v", err)
	}
	const rules = "on #2f183a4e64493af3f377f745eda502363cd3e7ef6e4d266d444758de0a85fcc8 ~* &* +@all"
	users := func(d uint64, rules string) acl.Decided {
		return acl.Decided{Index: d, Users: map[string]string{"default": rules}}
	}
	s.applySettings(config.Decided{Index: 7, Values: map[string]string{"notify-keyspace-events": "gK"}})
	s.applySettings(config.Decided{Index: 9, Values: map[string]string{"notify-keyspace-events": "hK"}})
	s.applyUsers(users(8, "on nopass ~* &* +@all"))
	s.applyUsers(users(10, rules))
	s.Flush()
	holds(t, filepath.Join(dir, "settings.json"), "hK")
	holds(t, filepath.Join(dir, "users.json"), "2f183a")
	again, err := load(t, settings.Settings{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	again.applySettings(config.Decided{Index: 7, Values: map[string]string{"notify-keyspace-events": "gK"}})
	again.applyUsers(users(8, "on nopass ~* &* +@all"))
	if got := again.cfg.Live.Get("notify-keyspace-events"); got != "hK" || again.Users.Open() || again.cfg.Live.Get("requirepass") != "(redacted)" {
		t.Errorf("after the start, with half of the log read: %q, open %v", got, again.Users.Open())
	}
	again.applySettings(config.Decided{Index: 11})
	again.applyUsers(acl.Decided{Index: 11})
	if got := again.cfg.Live.Get("notify-keyspace-events"); got != "" || !again.Users.Open() || again.cfg.Live.Get("requirepass") != "" {
		t.Errorf("a later change was not applied: %q, open %v", got, again.Users.Open())
	}
}

// Names and rules may contain bytes that are not valid in JSON.
func TestStateFileKeepsArbitraryBytes(t *testing.T) {
	users := map[string]string{
		"\xff": "on ~\xfe\x00* +get", "\xfe": "off", `"a"`: `on ~"b"`, `"`: "on", "é<\ufffd": `off ~\x41 &'c'`, "": "`x`",
	}
	dir, written := t.TempDir(), Copy{Users: acl.Decided{Index: 7, Users: users}}
	if err := written.WriteCache(dir); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadCache(dir); err != nil || got.Users.Index != 7 || !maps.Equal(got.Users.Users, users) {
		t.Errorf("read %v, %v", got, err)
	}
}

func holds(t *testing.T, path, want string) {
	t.Helper()
	if content, err := os.ReadFile(path); !strings.Contains(string(content), want) {
		t.Fatalf("%s holds %s, %v", path, content, err)
	}
}

// A corrupt file fails the start, since ignoring it could admit clients without a password.
func TestCorruptStateFile(t *testing.T) {
	for _, file := range []string{"settings.json", "users.json"} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, file), []byte("{"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := load(t, settings.Settings{Dir: dir}); err == nil || !strings.Contains(err.Error(), file) {
			t.Errorf("error is %v", err)
		}
	}
}

// The aclfile applies from the start, and an invalid one fails it.
func TestACLFileAtTheStart(t *testing.T) {
	dir := t.TempDir()
	start := func(content string) (*State, error) {
		file := filepath.Join(dir, "users.acl")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return load(t, settings.Settings{Dir: dir, ACLFile: file, Requirepass: "x"})
	}
	s, err := start("user default off\n\nuser eve on >secret +@read ~*\n")
	if err != nil {
		t.Fatal(err)
	}
	if s.Users.Open() || !s.Users.Has("eve") {
		t.Error("the file was not applied")
	}
	if _, err := start("user eve +nosuch\n"); err == nil || !strings.Contains(err.Error(), "users.acl:1: Error in applying operation '+nosuch': Unknown command") {
		t.Errorf("a mistake: %v", err)
	}
	if _, err := load(t, settings.Settings{Dir: dir, ACLFile: filepath.Join(dir, "none")}); err == nil {
		t.Error("a missing file was ignored")
	}
}
