package main

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/server"
	"coordd/server/servertest"
)

func TestANameThatDoesNotExistIsAnError(t *testing.T) {
	r := newCLIRig(t, "", map[string]string{"groups": "3"})
	lines := []string{
		"queue ready ?", "queue jobs ?", "queue failures ?", "queue dead ?", "queue schedules ? --json", "queue retry ? --dead",
		"queue discard ? --delayed", "queue pause ?", "queue resume ?", "queue limit ? --rate 1", "pool show ?", "pool drain ? a", "pool convert ?",
	}
	r.do("ACK", "mail", r.reserve("done"))
	r.do("LPUSH", "plain", "a")
	r.do("LPUSH", "{abandoned}:dead", "a")
	r.do("SADD", "fixed", "a")
	r.do("POOLFAIL", "empty", "a", "refused")
	existing := map[string][]string{"queue": {"mail", "plain", "abandoned"}, "pool": {"fixed"}}
	for _, line := range lines {
		kind := strings.Fields(line)[0]
		r.expect(strings.Replace(line, "?", "mai*", 1), "", `^exit 1: database 2 has no `+kind+` mai\*; coordd `+kind+` list`)
		for _, name := range existing[kind] {
			if got := r.run(strings.Replace(line, "?", name, 1), ""); strings.Contains(got, "exit 1") {
				t.Errorf("%s with %s: %s", line, name, got)
			}
		}
	}
	r.expect("pool show empty", "", `a +failed`)
}

func TestMatchMeansTheSameInEveryListing(t *testing.T) {
	r := newCLIRig(t, "queue", nil)
	for _, item := range []string{"ann", "bob"} {
		r.do("QUEUEPUSHNX", "mail", "dead-"+item, "to "+item)
		r.do("DEADLETTER", "mail", r.do("RESERVE", "mail", "host-"+item, "PX", 600_000).([]any)[0])
		r.do("QUEUEPUSHNX", "mail", "id-"+item, "to "+item)
		r.do("RESERVE", "mail", "host-"+item, "PX", 600_000)
		r.do("SCHEDULE", "mail", "to "+item, "DELAY", 600_000, "ID", "id-"+item)
	}
	r.do("LPUSH", "mail", "to ann", "to bob")
	for listing, patterns := range map[string]string{
		"ready": "to?ann", "jobs": "to?ann id-ann host-ann", "failures": "to?ann dead-ann host-ann", "dead": "to?ann dead-ann host-ann", "schedules": "to?ann id-ann",
	} {
		for pattern := range strings.FieldsSeq(patterns) {
			r.expect(listing+" mail --match "+pattern, "", `^.*\n.*to ann.*\n$`)
		}
	}
}

func TestOperatorActionsAreLogged(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	node := servertest.Start(t, func(c *server.Config) { c.Logger = slog.New(slog.NewTextHandler(file, nil)) })
	r := cliRig{t, "", node.Addr(), redis.NewClient(&redis.Options{Addr: node.Addr(), DB: 2})}
	t.Cleanup(func() { r.db.Close() })
	seen := 0
	expectLog := func(want ...string) {
		t.Helper()
		log, _ := os.ReadFile(file.Name())
		var got []string
		for _, line := range regexp.MustCompile(`"operator action".* user=(\w+) client=\S+ db=2 command="(.*)" result=1`).FindAllSubmatch(log[seen:], -1) {
			got = append(got, string(line[1])+" "+string(line[2]))
		}
		if seen = len(log); strings.Join(got, "\n") != strings.Join(want, "\n") || strings.Contains(string(log), "secret") {
			t.Errorf("got %q, want %q in:\n%s", got, want, log)
		}
	}
	r.do("ACL", "SETUSER", "ann", "on", "nopass", "~*", "+@all", "-client")
	r.reserve("first")
	r.do("DEADLETTER", "mail", r.reserve("secret"))
	r.do("NACK", "mail", r.reserve("secret 2"), "UNTRIED")
	r.do("SCHEDULE", "mail", "later", "DELAY", 600_000, "ID", "digest")
	r.do("SADD", "web", "a")
	r.do("LOCK", "own", "me", 600_000)
	r.do("UNLOCK", "own", "me")
	token := r.do("LOCK", "report", "host:1", 600_000)
	expectLog()
	for _, step := range [][2]string{
		{"queue pause mail", "QUEUEPAUSE mail"}, {"queue resume mail", "QUEUERESUME mail"}, {"queue retry mail 1", "NACK mail 1"},
		{"queue retry mail --item secret", "QUEUERETRY mail DEAD"}, {"queue discard mail --yes --ready --item secret", "LREM mail -1"},
		{"queue discard mail --yes --schedule digest", "UNSCHEDULE mail digest"}, {"pool drain web a", "POOLDRAIN web a"},
		{"pool undrain web a", "POOLUNDRAIN web a"}, {fmt.Sprint("locks free report --yes ", token), "UNLOCK report host:1"},
	} {
		r.run(step[0]+" --user ann", "")
		expectLog("ann " + step[1])
	}
	r.do("QUEUEPAUSE", "mail")
	r.do("POOLUNDRAIN", "web", "a") // changes nothing
	if _, err := r.db.TxPipelined(t.Context(), func(tx redis.Pipeliner) error {
		tx.Do(t.Context(), "SET", "k", "v")
		return tx.Do(t.Context(), "POOLDRAIN", "web", "b").Err()
	}); err != nil {
		t.Fatal(err)
	}
	expectLog("default QUEUEPAUSE mail", "default POOLDRAIN web b")
}
