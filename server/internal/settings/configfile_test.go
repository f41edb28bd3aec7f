package settings

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"coordd/internal/testing/redistest"
	"coordd/resp"
)

func TestRedisSyntax(t *testing.T) {
	for _, c := range []struct{ file, flags, name, want string }{
		{"PORT 1\nPort 7000", "", "addr", "127.0.0.1:7000"},
		{"port 1\naddr [::1]:2", "", "addr", "[::1]:2"},
		{"addr [::1]:2", "--port 1", "addr", "[::1]:1"},
		{"port 1\nbind *", "--addr [::1]:2", "addr", "[::1]:2"},
		{"bind -::1 127.0.0.2", "", "addr", "127.0.0.2:6379"},
		{`bind "127.0.0.1" '192.0.2.1'`, "", "advertise", "192.0.2.1:6379"},
		{"bind 192.0.2.1", "", "peer-addr", "127.0.0.1:16379"},
		{"bind 192.0.2.1\ncluster-secret x", "", "peer-addr", "192.0.2.1:16379"},
		{"bind * -::*", "", "bind", "* -::*"},
		{"port 60000", "", "peer-addr", "127.0.0.1:30000"},
		{"# a\rtimeout 1\r\n# b\rtimeout 2\n", "", "timeout", "2"},
		{"LogLevel WARNING", "", "loglevel", "warning"},
		{"log-level debug", "--loglevel nothing", "loglevel", "nothing"},
		{"log-format legacy", "", "log-format", "text"},
		{"commandlog-slow-execution-max-len 3", "", "slowlog-max-len", "3"},
		{"databases 32\nslaveof a 1\nreplicaof NO ONE\nsave\nsave \"\"\nredirect YES", "--databases 1", "redirect", "yes"},
		{`requirepass "a\$\x41\'"`, "", "requirepass", "a$A'"},
		{`requirepass 'it\'s'`, "", "requirepass", "it's"},
		{"client-output-buffer-limit normal 1 2 3\nclient-output-buffer-limit replica 4 5 6\nclient-output-buffer-limit pubsub 7 8 9", "",
			"client-output-buffer-limit", "normal 1 2 3 slave 4 5 6 pubsub 7 8 9"},

		// Redis reads these differently, but existing coordd files depend on them.
		{`requirepass "\u00e9\101"`, "", "requirepass", "éA"},
		{`requirepass 'a\'`, "", "requirepass", `a\`},
		{`requirepass It's  "B" # c`, "", "requirepass", `It's  "B" # c`},
	} {
		s, err := parseSettings(append(strings.Fields(c.flags), "--config", writeFile(t, "redis.conf", c.file)))
		if got := s.RedisConfig()[c.name]; err != nil || got != c.want {
			t.Errorf("%q %s: %s is %q, %v; want %q", c.file, c.flags, c.name, got, err, c.want)
		}
	}
}

func TestAllProblemsInOneMessage(t *testing.T) {
	lines := [][2]string{
		{"rename-command CONFIG hunter2", "rename-command: not supported"},
		{`rename-command KEYS ""`, "rename-command: not supported"},
		{"SLAVEOF a 1", "slaveof: not supported"},
		{"loadmodule a.so", "loadmodule: not supported"},
		{"databases 17", "databases: not supported"},
		{"tls-key-file-pass hunter2", "tls-key-file-pass: not supported"},
		{"requirpass hunter2", `unknown setting "requirpass" (did you mean requirepass?)`},
		{"appendonly maybe", `appendonly: "maybe"`},
		{"port 65536", `port: "65536"`},
		{"bind a,b", `bind: "a,b"`},
		{"unixsocketperm 778", `unixsocketperm: "778"`},
		{"include /nowhere/x.conf", "include: open /nowhere/x.conf"},
	}
	input := ""
	for _, line := range lines {
		input += line[0] + "\r\n"
	}
	_, err := FromProcess(nil, nil, input)
	if !errors.Is(err, ErrInvalid) || strings.Contains(err.Error(), "hunter2") {
		t.Fatal(err)
	}
	for i, line := range lines {
		if want := fmt.Sprintf("stdin:%d: %s", i+1, line[1]); !strings.Contains(err.Error(), want) {
			t.Errorf("no %q in\n%v", want, err)
		}
	}
}

func TestIncludeAndRewrite(t *testing.T) {
	const includes = "include *.inc\r\ninclude none/*\r\ninclude b.inc\r\n"
	path := writeFile(t, "redis.conf", "TIMEOUT 1\r\n"+includes+"loglevel debug\r\nLOGLEVEL notice\r\nhz 10\r\n")
	write := func(name, content string) {
		if err := os.WriteFile(filepath.Join(filepath.Dir(path), name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("a.inc", "timeout 2\ngroups 2")
	write("b.inc", "timeout 3\nloglevel nothing")
	write(".hidden.inc", "nonsense")
	args := []string{"--config", path}
	s := mustParse(t, args)
	if s.Runtime["timeout"] != "3" || s.Groups != 2 || s.LogLevel != "info" {
		t.Errorf("read %+v", s)
	}
	err := s.Rewrite(map[string]string{"timeout": "4", "loglevel": "warning"})
	if got, _ := os.ReadFile(path); string(got) != includes+"loglevel warning\r\nhz 10\r\ntimeout 4\r\n" {
		t.Errorf("rewritten as %q, %v", got, err)
	}
	write("a.inc", "include redis.conf")
	if _, err := parseSettings(args); !strings.Contains(fmt.Sprint(err), "a.inc:1: include: include cycle") {
		t.Errorf("cycle: %v", err)
	}
}

func TestServiceLinksAreNotSettings(t *testing.T) {
	var environ []string
	for _, d := range Describe() {
		if strings.HasSuffix(d.Variable, "_PORT") {
			environ = append(environ, d.Variable+"=tcp://192.0.2.1:7000")
		}
	}
	if values, err := FromProcess(nil, environ, ""); len(values) > 0 || err != nil {
		t.Errorf("got %v, %v", values, err)
	}
}

func TestPortAndBindVariablesYieldToAddr(t *testing.T) {
	for _, c := range []struct{ file, variable, want string }{
		{"addr 127.0.0.1:1", "", "127.0.0.1:1"},
		{"", "127.0.0.1:1", "127.0.0.1:1"},
		{"port 1", "", "0.0.0.0:2"},
	} {
		values, err := FromProcess(nil, []string{"COORDD_BIND=0.0.0.0", "COORDD_PORT=2", "COORDD_ADDR=" + c.variable}, c.file)
		if got := values["addr"].Text; err != nil || got != c.want {
			t.Errorf("%+v: addr is %q, %v", c, got, err)
		}
	}
}

// Every directive of a real server is accepted with the value that it has there.
func TestEveryRedisDirectiveIsKnown(t *testing.T) {
	if names := slices.Sorted(slices.Values(knownNames())); len(slices.Compact(names)) != len(names) {
		t.Error("a directive is in two classes")
	}
	for _, server := range []redistest.Server{redistest.Redis8, redistest.Valkey9} {
		c, err := resp.Dial(t.Context(), redistest.Start(t, server))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		reply, err := c.Do("CONFIG", "GET", "*")
		if len(reply.Elems) == 0 {
			t.Fatal(reply, err)
		}
		file := ""
		for pair := range slices.Chunk(reply.Elems, 2) {
			file += fmt.Sprintf("%s %q\n", pair[0].Str, pair[1].Str)
		}
		mustParse(t, []string{"--config", writeFile(t, "redis.conf", file)})
	}
}

// No input makes the parser panic, and a rewritten file yields the value that was set.
func FuzzConfigFile(f *testing.F) {
	f.Add("bind * -::*\r\nPORT 1\nsave \"\"\nuser a on '>b c' (~d)\nrequirepass 'x'", "a \"b\"\n")
	f.Add("client-output-buffer-limit pubsub 1mb 0 0\r\"requirepass\" \"\\x4\"\r# c", "\xff")
	f.Fuzz(func(t *testing.T, content, password string) {
		read := func(content string) *configReader {
			r := newConfigReader()
			r.names = slices.DeleteFunc(r.names, func(name string) bool { return name == "include" }) // open no files
			r.readText("f", content)
			return r
		}
		before := read(content)
		before.values.foldAddress()
		new(Settings).set(before.values)
		after := read(rewriteLines(content, map[string]string{"requirepass": password}))
		if got := after.values["requirepass"].Text; len(before.problems) == 0 && (len(after.problems) > 0 || got != password) {
			t.Errorf("read back %q, %v", got, after.problems)
		}
	})
}
