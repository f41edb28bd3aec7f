package main

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestFreeLock(t *testing.T) {
	r := newCLIRig(t, "locks", map[string]string{"groups": "3"})
	lease := r.do("LEASE", "GRANT", 600_000)
	for _, c := range []struct {
		name    string
		holders int
		prefix  []any
		mode    []any
	}{
		{name: "exclusive", holders: 1},
		{name: "shared", holders: 40, mode: []any{"SHARED"}},
		{name: "semaphore", holders: 40, mode: []any{"PERMITS", 40}},
		{name: "leased", holders: 1, prefix: []any{"LEASE", "DO", lease}},
	} {
		var tokens []any
		for i := range c.holders {
			lock := append(c.prefix, "LOCK", c.name, fmt.Sprint("host:", i), 600_000)
			tokens = append(tokens, r.do(append(lock, c.mode...)...))
		}
		for i, token := range tokens {
			free := fmt.Sprint("free ", c.name, " ", token)
			r.expect(free, "", `^exit 1: not confirmed`)
			r.expect(free, "y\n", fmt.Sprintf(`^freed %s from host:%d\n$`, c.name, i))
			r.expect(free, "y\n", `^exit 1: (no holder of .* has the token|the lock .* is not held in database 2)`)
		}
	}
	r.do("LEASE", "INFO", lease)

	r.do("SET", "text", "a")
	for line, pattern := range map[string]string{
		fmt.Sprint("free job --yes --json ", r.do("LOCK", "job", "a", 600_000)): `"freed": 1`,
		"free text 1": `^exit 1: .*WRONGTYPE`,
		"free job":    `^exit 2: free needs a LOCK and a TOKEN`,
		"free job a":  `^exit 2: the token "a" is not a positive integer`,
		"free job 0":  `^exit 2: the token "0"`,
	} {
		r.expect(line, "", pattern)
	}
}

// slowAnswer says yes after something else has happened.
type slowAnswer func()

func (meanwhile slowAnswer) Read(p []byte) (int, error) {
	meanwhile()
	return copy(p, "y\n"), io.EOF
}

func TestFreeLockSparesANewerHoldOfTheSameOwner(t *testing.T) {
	r := newCLIRig(t, "locks", nil)
	token := r.do("LOCK", "job", "host:1", 600_000)
	var question strings.Builder
	root := rootCommand(io.Discard, &question)
	root.SetIn(slowAnswer(func() {
		r.do("UNLOCK", "job", "host:1")
		r.do("LOCK", "job", "host:1", 600_000)
	}))
	root.SetArgs([]string{"locks", "free", "job", fmt.Sprint(token), "--addr", r.addr, "--db", "2"})
	if err := root.ExecuteContext(t.Context()); !strings.Contains(fmt.Sprint(err), "no longer holds") || r.do("EXISTS", "job") != int64(1) {
		t.Errorf("got %v, and the lock %v", err, r.do("EXISTS", "job"))
	}
	if !strings.Contains(question.String(), "host:1  exclusive") {
		t.Errorf("the question does not show the holder: %s", &question)
	}
}
