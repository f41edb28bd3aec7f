package transcript

import (
	"context"
	"os/exec"
	"testing"

	"coordd/internal/testing/redistest"
	"coordd/resp"
)

// StartRedis starts a real redis-server on a free port of the loopback
// interface, without persistence, and returns its address. It ends with the
// test. Where none is installed the test fails. Under go test -short it starts
// none: then ok is false, and the log says what was left out.
// args come first on its command line, such as the name of a config file.
func StartRedis(t *testing.T, args ...string) (addr string, ok bool) {
	t.Helper()
	if testing.Short() {
		t.Log("NOT COMPARED with a real Redis under -short")
		return "", false
	}
	program, err := exec.LookPath("redis-server")
	if err != nil {
		t.Fatalf("%v: run make redis, or leave the comparison out with -short", err)
	}
	t.Logf("compared with Redis %s", RedisVersion())
	return redistest.StartProgram(t, program, args...), true
}

// RedisPlayer starts a real redis-server as StartRedis does, and plays to it. The
// player is closed with the test.
func RedisPlayer(t *testing.T, args ...string) (player *TCP, ok bool) {
	t.Helper()
	addr, ok := StartRedis(t, args...)
	if !ok {
		return nil, false
	}
	player = NewTCP(addr)
	t.Cleanup(player.Close)
	return player, true
}

// RedisClient is RedisPlayer for who only asks: one connection.
func RedisClient(t *testing.T, args ...string) (client *resp.Client, ok bool) {
	t.Helper()
	addr, ok := StartRedis(t, args...)
	if !ok {
		return nil, false
	}
	ctx, cancel := context.WithTimeout(context.Background(), dialTimeout)
	defer cancel()
	client, err := resp.Dial(ctx, addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client, true
}
