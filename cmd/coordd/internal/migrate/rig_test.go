package migrate

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/rdb"
	"coordd/internal/testing/redistest"
	"coordd/internal/testing/short"
	"coordd/resp"
)

// peer is a connection to coordd or Redis.
type peer struct {
	t *testing.T
	remote.Options
	conn *remote.Conn
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func connect(t *testing.T, addr string) *peer {
	p := &peer{t: t, Options: remote.Options{Addr: addr, Timeout: time.Minute}}
	p.conn = must(p.DialRedis(t.Context()))
	return p
}

// run sends commands that must succeed and returns the last reply, flattened.
func (p *peer) run(lines ...string) (last string) {
	p.t.Helper()
	for _, line := range lines {
		reply, err := p.conn.Call(strings.Fields(line)...)
		if err != nil {
			p.t.Fatalf("%.60s: %v", line, err)
		}
		last = flatten(reply)
	}
	return last
}

func flatten(r resp.Reply) string {
	if r.Kind == resp.IntKind {
		return fmt.Sprint(r.Int)
	}
	var parts []string
	for _, e := range r.Elems {
		parts = append(parts, flatten(e))
	}
	return r.Str + strings.Join(parts, " ")
}

func (p *peer) expect(line, want string) {
	p.t.Helper()
	if got := p.run(line); got != want {
		p.t.Errorf("%s: got %.600q, want %.600q", line, got, want)
	}
}

func (p *peer) importFile(file []byte, opts Options) (*Report, error) {
	if report, err := Check(p.t.Context(), p.Dial, bytes.NewReader(file), opts); err != nil {
		return report, err
	}
	return Load(p.t.Context(), p.Dial, bytes.NewReader(file), opts)
}

func (p *peer) export(target string) ([]byte, *rdb.Summary) {
	var file bytes.Buffer
	summary := must(Export(must(p.Dial(p.t.Context())), ExportOptions{Target: target, SkipUnsupported: true}, &file))
	return file.Bytes(), summary
}

func onPath(t *testing.T, program string) string {
	short.Skip(t)
	return must(exec.LookPath(program))
}

// startRedis starts a real server; "" is the Redis 7 on PATH.
func startRedis(t *testing.T, server redistest.Server, args ...string) *peer {
	args = append(args, "--enable-debug-command", "yes", "--sanitize-dump-payload", "yes")
	if server == "" {
		return connect(t, redistest.StartProgram(t, onPath(t, "redis-server"), args...))
	}
	return connect(t, redistest.Start(t, server, args...))
}

func (p *peer) dumpPath() string {
	return filepath.Join(strings.TrimPrefix(p.run("CONFIG GET dir"), "dir "), "dump.rdb")
}

func (p *peer) save() []byte {
	p.run("SAVE")
	return must(os.ReadFile(p.dumpPath()))
}

// reload replaces the data of a real server.
func (p *peer) reload(file []byte) {
	if err := os.WriteFile(p.dumpPath(), file, 0o600); err != nil {
		p.t.Fatal(err)
	}
	p.run("FUNCTION FLUSH", "DEBUG RELOAD NOSAVE")
}

func library(result int) string {
	return fmt.Sprintf("#!lua name=lib\nredis.register_function('f', function() return %d end)", result)
}

func expectText(t *testing.T, got any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(got), part) {
			t.Errorf("%q is missing from: %v", part, got)
		}
	}
}
