package server_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server"
	"coordd/server/standalone"
)

const hour = int64(time.Hour / time.Millisecond)

// send runs a command whose arguments are separated by spaces.
func send(db *redis.Client, format string, values ...any) *redis.Cmd {
	return runLine(db, fmt.Sprintf(format, values...))
}

// expect checks the start of a reply or error.
func expect(t *testing.T, cmd *redis.Cmd, want string) {
	t.Helper()
	got := fmt.Sprint(cmd.Val())
	if err := cmd.Err(); err != nil {
		got = err.Error()
	}
	if !strings.HasPrefix(got, want) {
		t.Errorf("%v: got %s, want %s", cmd.Args(), got, want)
	}
}

// play sends the lines "command -> start of the reply" to the clients in turn.
func play(t *testing.T, script string, dbs ...*redis.Client) {
	t.Helper()
	for i, line := range strings.Split(strings.TrimSpace(script), "\n") {
		command, want, _ := strings.Cut(line, " -> ")
		expect(t, runLine(dbs[i%len(dbs)], command), want)
	}
}

func grant(t *testing.T, db *redis.Client, ttl int64) string {
	t.Helper()
	id, err := send(db, "LEASE GRANT %d", ttl).Text()
	must(t, err)
	return id
}

func TestLeasesSurviveABackupAndCursorsDoNot(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	c := startPlaced(t, 1, [][]int{nil, nil})
	db, keys := c.client(0), []string{keyIn(1, 2, "k"), keyIn(2, 2, "k")}
	id := grant(t, db, hour)
	page, err := send(db, "CHANGES KEY %s FROM $", keys[0]).Slice()
	must(t, err)
	for _, key := range keys {
		must(t, send(db, "LEASE DO %s SET %s v", id, key).Err())
	}
	file, err := dumpAll(t.Context(), c.Nodes[0].Addr())
	must(t, err)
	later := grant(t, db, hour)

	dir := filepath.Join(t.TempDir(), "restored")
	_, err = standalone.Restore(dir, savedLog, file)
	must(t, err)
	db = dial(t, start(t, server.Config{Dir: dir, Settings: map[string]string{"request-timeout": "30s", "raft-log": savedLog}}))
	expect(t, send(db, "CHANGES KEY %s FROM %s", keys[0], page[0]), "COMPACTED")
	expect(t, send(db, "LEASE RENEW %s", id), fmt.Sprint(hour))
	if a, b := grant(t, db, hour), grant(t, db, hour); a == later || b == later {
		t.Errorf("lease %s was granted twice", later)
	}
	expect(t, send(db, "EXISTS %s %s", keys[0], keys[1]), "2")
	expect(t, send(db, "LEASE REVOKE %s", id), "OK")
	testwait.Until(t, "the keys to go", func() bool { return db.DBSize(t.Context()).Val() == 0 })
}

func TestLeaseIDsDifferBetweenClusters(t *testing.T) {
	t.Parallel()
	first, second := startPlaced(t, 1, [][]int{nil}).client(0), startPlaced(t, 1, [][]int{nil}).client(0)
	id := grant(t, first, hour)
	grant(t, second, hour)
	expect(t, send(second, "LEASE RENEW %s", id), "NOLEASE")
}
