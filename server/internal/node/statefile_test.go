package node

import (
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"coordd/commands/acl"
	"coordd/commands/config"
)

// newOnDir is a server that has not been started, on a folder.
func newOnDir(t *testing.T, dir string) (*Node, error) {
	t.Helper()
	return New(mustParse(t, []string{"--dir", dir}), Options{})
}

// What the cluster has decided is known at the next start, before the log is
// read, and is not replaced by what was decided before it.
func TestStateFilesSurviveRestart(t *testing.T) {
	dir := t.TempDir()
	n, err := newOnDir(t, dir)
	if err != nil {
		t.Fatalf("on an empty folder: %v", err)
	}
	go n.settingsCache.writeLoop(slog.New(slog.DiscardHandler))
	const rules = "on #2f183a4e64493af3f377f745eda502363cd3e7ef6e4d266d444758de0a85fcc8 ~* &* +@all"
	users := func(d uint64, rules string) acl.Decided {
		return acl.Decided{Index: d, Users: map[string]string{"default": rules}}
	}
	n.applySettings(config.Decided{Index: 7, Values: map[string]string{"notify-keyspace-events": "gK"}})
	n.applySettings(config.Decided{Index: 9, Values: map[string]string{"notify-keyspace-events": "hK"}})
	n.applyUsers(users(8, "on nopass ~* &* +@all"))
	n.applyUsers(users(10, rules))
	n.settingsCache.flush()
	holds(t, filepath.Join(dir, "settings.json"), "hK")
	holds(t, filepath.Join(dir, "users.json"), "2f183a")
	again, err := newOnDir(t, dir)
	if err != nil {
		t.Fatal(err)
	}
	again.applySettings(config.Decided{Index: 7, Values: map[string]string{"notify-keyspace-events": "gK"}})
	again.applyUsers(users(8, "on nopass ~* &* +@all"))
	if got := again.live.Get("notify-keyspace-events"); got != "hK" || again.users.Open() || again.live.Get("requirepass") != "(redacted)" {
		t.Errorf("after the start, with half of the log read: %q, open %v", got, again.users.Open())
	}
	again.applySettings(config.Decided{Index: 11})
	again.applyUsers(acl.Decided{Index: 11})
	if got := again.live.Get("notify-keyspace-events"); got != "" || !again.users.Open() || again.live.Get("requirepass") != "" {
		t.Errorf("what was decided later is not followed: %q, open %v", got, again.users.Open())
	}
}

// Names and rules may be of any bytes, also those that JSON has not.
func TestStateFileKeepsArbitraryBytes(t *testing.T) {
	users := map[string]string{
		"\xff": "on ~\xfe\x00* +get", "\xfe": "off", `"a"`: `on ~"b"`, `"`: "on", "é<\ufffd": `off ~\x41 &'c'`, "": "`x`",
	}
	r := newStateFile[acl.Decided](t.TempDir(), "users.json")
	if err := r.write(acl.Decided{Index: 7, Users: users}); err != nil {
		t.Fatal(err)
	}
	if got, ok, err := r.read(); !ok || err != nil || got.Index != 7 || !maps.Equal(got.Users, users) {
		t.Errorf("read %v, %v", got, err)
	}
}

func holds(t *testing.T, path, want string) {
	t.Helper()
	if content, err := os.ReadFile(path); !strings.Contains(string(content), want) {
		t.Fatalf("%s holds %s, %v", path, content, err)
	}
}

// A file that cannot be trusted ends the start: to pass over it would be to ask
// for no password.
func TestCorruptStateFile(t *testing.T) {
	for _, file := range []string{"settings.json", "users.json"} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, file), []byte("{"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := newOnDir(t, dir); err == nil || !strings.Contains(err.Error(), file) {
			t.Errorf("error is %v", err)
		}
	}
}

// Users in a file count from the start, and a file with a mistake ends it.
func TestACLFileAtTheStart(t *testing.T) {
	dir := t.TempDir()
	start := func(content string) (*Node, error) {
		file := filepath.Join(dir, "users.acl")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return New(mustParse(t, []string{"--dir", dir, "--aclfile", file, "--requirepass", "x"}), Options{})
	}
	n, err := start("user default off\n\nuser eve on >secret +@read ~*\n")
	if err != nil {
		t.Fatal(err)
	}
	if n.users.Open() || !n.users.Has("eve") {
		t.Error("the file does not count")
	}
	if _, err := start("user eve +nosuch\n"); err == nil || !strings.Contains(err.Error(), "users.acl:1: Error in applying operation '+nosuch': Unknown command") {
		t.Errorf("a mistake: %v", err)
	}
	if _, err := New(mustParse(t, []string{"--dir", dir, "--aclfile", filepath.Join(dir, "none")}), Options{}); err == nil {
		t.Error("a file that is not there was passed over")
	}
}
