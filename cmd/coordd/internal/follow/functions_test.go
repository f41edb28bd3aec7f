package follow

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/testing/redistest"
	"coordd/internal/testing/testwait"
	"coordd/server/servertest"
)

func TestFunctionsReachAllGroupsWithRedirects(t *testing.T) {
	t.Parallel()
	source := startRedis(t)
	cluster := servertest.StartCluster(t, 2, servertest.WithSetting("redirect", "yes"), servertest.WithSetting("groups", "2"))
	for _, addr := range cluster.Addrs() {
		node{t, addr}.await("ROLE", "master")
	}
	target := remote.Options{Addr: cluster.Addrs()[0]}
	source.do(library("kept") + ";" + library("old"))
	j := start(t, source.addr, target.Addr).following()
	source.do("FUNCTION DELETE old;" + library("new"))
	j.wantEqual()
	c, err := target.Dial(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for name, want := range map[string]string{"kept": "1", "new": "1", "old": "ERR Function not found"} {
		for i := range 12 {
			testwait.Until(t, "FCALL "+name+" returns "+want, func() bool {
				r, _ := c.Call("FCALL", name, "1", fmt.Sprint("key", i))
				return text(r) == want
			})
		}
	}
}

func TestInterruptedFunctionDeleteIsRepeated(t *testing.T) {
	t.Parallel()
	source, target := startRedis(t), startCoordd(t)
	var deletes atomic.Int64
	addr := proxy(t, target.addr, func(data string, _, server net.Conn) bool {
		if !strings.Contains(data, "\nDELETE\r") || deletes.Add(1) > 1 {
			return false
		}
		target.try("FUNCTION DELETE old")
		server.Close()
		return true
	})
	source.do(library("old"))
	j := start(t, source.addr, addr).following()
	source.do("FUNCTION DELETE old")
	if j.wantEqual(); deletes.Load() < 2 {
		t.Error("the deletion was not repeated")
	}
}

func TestUnsupportedLibrariesAreSkipped(t *testing.T) {
	t.Parallel()
	source := node{t, redistest.Start(t, redistest.Valkey9, "--repl-diskless-sync-delay", "0")}
	target := node{t, servertest.Start(t, servertest.WithSetting("request-max-memory", "1mb")).Addr()}
	tooLarge := func(name string) string { return library(name) + "--" + strings.Repeat("x", 2<<20) }
	source.do(library("kept") + ";" + tooLarge("early"))
	start(t, source.addr, target.addr).wantError("nothing was written")

	var notices strings.Builder
	j := start(t, source.addr, target.addr, func(c *Config) {
		c.Options.SkipUnsupported = true
		c.Notice = func(text string) { notices.WriteString(text) }
	}).following()
	source.do(tooLarge("late") + ";" + library("new"))
	j.wantEqual()
	target.want("FCALL new 0", "1")
	if j.result.Functions != 2 {
		t.Errorf("want 2 libraries: %+v", j.result)
	}
	for _, name := range []string{`"early"`, `"late"`} {
		if !strings.Contains(notices.String(), name) {
			t.Errorf("%s is not named in: %s", name, &notices)
		}
	}
}
