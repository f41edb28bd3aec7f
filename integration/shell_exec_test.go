package integration

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// shellGuideExample returns the first group of pattern in the shell guide.
func shellGuideExample(t *testing.T, pattern string) string {
	t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(rig.ReadFile(t, "docs/guides/SHELL.md"))
	if match == nil {
		t.Fatalf("the shell guide has nothing that matches %s", pattern)
	}
	return match[1]
}

// writeScripts creates executable files in dir.
func writeScripts(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	syscall.ForkLock.RLock() // a child that inherits an open file makes running it fail with ETXTBSY
	defer syscall.ForkLock.RUnlock()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

// guideSpec runs a line of the guide in dir, with the programs in dir and coordd on its PATH.
func guideSpec(t *testing.T, node *cluster.Node, dir, line string) cluster.Spec {
	bin := t.TempDir()
	if err := os.Symlink(rig.Binary(t), filepath.Join(bin, "coordd")); err != nil {
		t.Fatal(err)
	}
	spec := shellSpec(t, node, "-c", "exec "+line)
	spec.Name, spec.Path, spec.Dir = "guide", "/bin/sh", dir
	spec.Env = append(spec.Env, "PATH="+dir+":"+bin+":"+os.Getenv("PATH"))
	return spec
}

func TestShellExecGetsLiveMembers(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t)
	watch := startShell(t, node, "watch", "web", "--exec", "cat")
	var want string
	for _, step := range []struct{ commands, input string }{
		{"PING", `[]`},
		{"ZADD web 2 b 0.5 a 0 drained", `[{"member":"a","weight":0.5},{"member":"b","weight":2}]`},
		{"ZADD web 2 b -1 drained;EXPIREMEMBER web b 600;PICK web;PICKMARK web a DOWN", `[{"member":"b","weight":2}]`},
		{"ZADD web 0 b inf $(id)\"\n 1 \xff", `[{"member":"$(id)\"\n","weight":1.7976931348623157e+308},{"member_base64":"/w==","weight":1}]`},
		{"DEL web", `[]`},
		{"SADD web a", `[{"member":"a","weight":1}]`},
	} {
		for command := range strings.SplitSeq(step.commands, ";") {
			node.Do(t, strings.Split(command, " ")...)
		}
		want += step.input + "\n"
		watch.await("^" + regexp.QuoteMeta(want) + "$")
	}
	node.Do(t, "SET", "web", "text")
	watch.expectExit(1)
	watch.await("^" + regexp.QuoteMeta(want) + ".*web is not a pool")
}

func TestShellExecCoalescesChanges(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t)
	watch := startShell(t, node, "watch", "web", "--exec", `trap 'echo end; exit 0' USR1; cat; sleep 600 & echo child $!; echo command $$; wait`)
	command := watch.awaitPID("command")
	for i := range 10 {
		node.Do(t, "ZADD", "web", fmt.Sprint(i), "a")
	}
	if err := syscall.Kill(command, syscall.SIGUSR1); err != nil {
		t.Fatal(err)
	}
	watch.await(`^\[\]\nchild \d+\ncommand \d+\nend\n\[{"member":"a","weight":9}\]\nchild \d+\ncommand \d+\n$`)
	watch.signal(syscall.SIGTERM)
	watch.expectExit(0)
	if cluster.Alive(watch.awaitPID("child")) || cluster.Alive(watch.awaitPID(`}\]\nchild`)) {
		t.Error("a child outlived its run")
	}
}

func TestShellExecRepeatsAFailedCommand(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t)
	node.Do(t, "SADD", "web", strings.Repeat("x", 1<<20)) // more than a pipe holds, and the first run reads nothing
	watch := startShell(t, node, "watch", "web", "--exec", `mkdir once 2>/dev/null && exit 3; wc -c`)
	watch.await(`^coordd: the command failed with status 3.*\n *1048603\n$`)
	startShell(t, node, "watch", "web", "--exec", "no-such-program").expectExit(127)
}

func TestShellExecSurvivesItsNode(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
	rig.WaitKnown(t, c, 1)
	leader := c.Leader(t)
	leader.Do(t, "ZADD", "web", "1", "a")
	watch := startShell(t, leader, "watch", "web", "--exec", "cat")
	watch.await(`"a"`)
	leader.Kill(t)
	awaitReply(t, c.Others(leader)[0], "ZADD web 2 a", "= 0")
	if watch.await(`"weight":2`); strings.Count(watch.Output(), "]\n") != 2 {
		t.Errorf("want two runs, got %q", watch.Output())
	}
}

const nginxConfig = `daemon off;
user root; # ignored for other users; the default group is missing on Debian
pid nginx.pid;
events {}
http {
	access_log off;
	client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
	include web.conf;
	server { listen %s; location / { proxy_pass http://web; } }
}`

func TestShellExecReloadsNginx(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	nginx, err := exec.LookPath("nginx")
	if err != nil {
		t.Fatalf(`%v; "make test-all" installs it`, err)
	}
	node, dir, addr := rig.SingleNode(t), t.TempDir(), fmt.Sprintf("127.0.0.1:%d", cluster.FreePorts(t, 1))
	writeScripts(t, dir, map[string]string{
		"nginx":           fmt.Sprintf("#!/bin/sh\nexec '%s' -p '%s' -c nginx.conf -e stderr \"$@\"", nginx, dir),
		"nginx.conf":      fmt.Sprintf(nginxConfig, addr),
		"web.conf":        "upstream web { server 127.0.0.1:1 down; }",
		"update-nginx.sh": strings.Replace(shellGuideExample(t, "(?s)```sh\n(#!/bin/sh\n.*?)```"), "/etc/nginx/conf.d", dir, 1),
	})
	cluster.Spawn(t, guideSpec(t, node, dir, "nginx"), filepath.Join(dir, "nginx.log"))
	awaitShares(t, addr, map[string]int{"502": 6})

	member := map[string]string{}
	for _, name := range []string{"a", "b"} {
		backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Backend", name) }))
		t.Cleanup(backend.Close)
		member[name] = backend.Listener.Addr().String()
	}
	node.Do(t, "ZADD", "svc:web", "2", member["a"], "0.5", member["b"], "1", "not an address; }", "1", "\xff", "1", "127.0.0.1:99999", "1", "::1:80", "1e300", "127.0.0.1:2")
	cluster.Spawn(t, guideSpec(t, node, dir, shellGuideExample(t, `(coordd watch svc:web --exec .*)`)), filepath.Join(dir, "watch.log"))
	awaitShares(t, addr, map[string]int{"a": 4, "b": 2})
	node.Do(t, "PICKMARK", "svc:web", member["a"], "DOWN")
	awaitShares(t, addr, map[string]int{"b": 6})
	node.Do(t, "DEL", "svc:web")
	awaitShares(t, addr, map[string]int{"502": 6})
}

// awaitShares waits until six requests to a proxy are answered by these backends or error statuses.
func awaitShares(t *testing.T, addr string, want map[string]int) {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: shellWithin}
	cluster.Poll(t, shellWithin, fmt.Sprint("the shares ", want), func() error {
		got := map[string]int{}
		for range 6 {
			response, err := client.Get("http://" + addr)
			if err != nil {
				return err
			}
			response.Body.Close()
			got[cmp.Or(response.Header.Get("Backend"), fmt.Sprint(response.StatusCode))]++
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("got %v", got)
		}
		return nil
	})
}
