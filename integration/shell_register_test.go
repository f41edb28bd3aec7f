package integration

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

func TestShellRegisterFollowsHealth(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t)
	var status atomic.Int64
	status.Store(http.StatusServiceUnavailable)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) }))
	defer service.Close()
	member := startShell(t, node, "register", "web", "a", "--weight", "2.5", "--ttl", "1h", "--check", service.URL, "--check-interval", "200ms")
	member.await("health check failed")
	if node.Do(t, "EXISTS", "web").Int != 0 {
		t.Error("registered before the check passed")
	}
	for range 2 {
		status.Store(http.StatusOK)
		awaitReply(t, node, "ZSCORE web a", "= 2.5")
		status.Store(http.StatusInternalServerError)
		awaitReply(t, node, "EXISTS web", "= 0")
		awaitRecord(t, node, "failed: health check failed: status 500")
	}
	member.signal(syscall.SIGINT)
	member.expectExit(0)
	awaitRecord(t, node, "")
}

func TestShellRegisterWaitsForPasses(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t)
	statuses := make(chan int)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case status := <-statuses:
			w.WriteHeader(cmp.Or(status, http.StatusOK))
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(service.Close)
	startShell(t, node, "register", "web", "a", "--check", service.URL, "--check-interval", "500ms", "--check-passes", "3")
	for _, status := range []int{503, 200, 200, 503, 200, 200, 503} {
		statuses <- status
		if node.Do(t, "EXISTS", "web").Int != 0 {
			t.Fatal("registered without three passes in a row")
		}
		awaitRecord(t, node, "failed: health check failed")
	}
	close(statuses)
	awaitReply(t, node, "EXISTS web", "= 1")
}

func TestShellRegisterWithoutPoolfail(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t)
	node.Do(t, "ACL", "SETUSER", "default", "-poolfail")
	startShell(t, node, "register", "web", "a", "--", "false").await("will not show why")
}

func TestShellRegisterKeepsADrain(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t)
	var status atomic.Int64
	status.Store(http.StatusOK)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) }))
	defer service.Close()
	member := startShell(t, node, "register", "web", "a", "--ttl", "1h", "--check", service.URL, "--check-interval", "200ms", "--check-failures", "5")
	member.await("registered")
	node.Do(t, "PICKMARK", "web", "a", "DOWN")
	node.Do(t, "ZADD", "web", "7", "a")
	status.Store(http.StatusInternalServerError)
	awaitReply(t, node, "EXISTS web", "= 0")
	status.Store(http.StatusOK)
	awaitReply(t, node, "ZSCORE web a", "= 7")
	if picked := node.Do(t, "PICK", "web").Str; picked != "" {
		t.Errorf("picked the drained member %s", picked)
	}
}

func TestShellRegisterRecovers(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t)
	member := startShell(t, node, "register", "--ttl", "2s", "web", "a", "--", "sh", "-c", stubbornScript)
	command, child := member.awaitPID("command"), member.awaitPID("child")
	member.await("registered")
	for _, disturb := range []func(){
		func() {},
		func() { node.Do(t, "DEL", "web") },
		func() { revokeLease(t, node, "register web a") },
		func() {
			node.Restart(t)
			awaitReply(t, node, "DEL web", "= 1")
		},
	} {
		disturb()
		awaitReply(t, node, "ZSCORE web a", "= 1")
	}
	member.await("(?s)registered a in web.*ownership lost")
	if !cluster.Alive(command) {
		t.Fatal("the command was stopped")
	}
	member.Kill()
	awaitGone(t, command, child)
	awaitReply(t, node, "EXISTS web", "= 0")
}

func TestShellRegisterWithCommand(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t)
	node.Do(t, "SADD", "plain", "other")
	member := startShell(t, node, "register", "--ttl", "1h", "plain", "a", "--", "sh", "-c", "trap 'exit 4' USR1; "+strings.ReplaceAll(stubbornScript, "trap '' TERM;", ""))
	member.awaitPID("command")
	awaitReply(t, node, "SISMEMBER plain a", "= 1")
	member.signal(syscall.SIGTERM)
	member.await("got TERM")
	if node.Do(t, "SISMEMBER", "plain", "a").Int != 0 {
		t.Error("the command got SIGTERM while it was still registered")
	}
	member.signal(syscall.SIGUSR1)
	member.expectExit(4)

	member = startShell(t, node, "register", "--ttl", "1h", "web", "a", "--", "sh", "-c", "echo command $$; exec sleep 600")
	awaitReply(t, node, "ZSCORE web a", "= 1")
	if err := syscall.Kill(member.awaitPID("command"), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	member.expectExit(137)
	if node.Do(t, "EXISTS", "web").Int != 0 {
		t.Error("the member outlived its command")
	}

	member = startShell(t, node, "register", "--weight", "2", "plain", "a")
	member.expectExit(1)
	member.await("--weight needs a pool that is a sorted set")
}
