package node

import (
	"testing"

	"coordd/resp"
	"coordd/server/internal/settings"
)

// What CONFIG SET has changed on a node, CONFIG REWRITE keeps for its next start.
func TestRewrittenSettingsAreRead(t *testing.T) {
	path := writeFile(t, "coordd.conf", "")
	n, err := New(mustParse(t, []string{"--dir", t.TempDir(), "--config", path}), Options{})
	if err != nil {
		t.Fatal(err)
	}
	do := func(args ...string) resp.Reply {
		spec, refusal := n.table.Resolve(args)
		if spec == nil {
			return refusal
		}
		return spec.Conn(nil, args)
	}
	want := map[string]string{
		"acllog-max-len": "7", "tracking-table-max-keys": "8", "acl-pubsub-default": "allchannels", "timeout": "9",
	}
	for name, value := range want {
		if got := do("CONFIG", "SET", name, value); got.IsError() {
			t.Errorf("%s: %s", name, got.Str)
		}
	}
	if got := do("CONFIG", "REWRITE"); got.IsError() {
		t.Fatal(got.Str)
	}
	again, err := New(mustParse(t, []string{"--dir", t.TempDir(), "--config", path}), Options{})
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range want {
		if got := again.live.Get(name); got != value {
			t.Errorf("the next start has %s %q", name, got)
		}
	}
}

// Every Redis log level means the same at run time and after CONFIG REWRITE.
func TestLogLevels(t *testing.T) {
	args := []string{"--config", writeFile(t, "coordd.conf", "log-level error")}
	n := &Node{settings: mustParse(t, args)}
	for word, want := range map[string]string{"nothing": "ERROR", "warning": "WARN", "notice": "INFO", "verbose": "INFO", "debug": "DEBUG"} {
		if err := n.settings.Rewrite(map[string]string{"loglevel": word}); err != nil {
			t.Fatal(err)
		}
		if now, next := settings.ParseLevel(word), mustParse(t, args).Level(); now.String() != want || next != now {
			t.Errorf("%s is %s, and %s after a restart, want %s", word, now, next, want)
		}
	}
}
