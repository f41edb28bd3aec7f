package main

import (
	"io"
	"strings"
	"testing"
)

func TestShellUsageErrors(t *testing.T) {
	t.Setenv("COORDD_ADDR", "no address") // a line that is accepted by mistake connects nowhere
	for line, want := range map[string]string{
		"lock":                                                         "needs a lock name",
		"lock -- true":                                                 "needs a lock name",
		"lock  -- true":                                                "needs a lock name",
		"lock a":                                                       "needs a command",
		"lock a --":                                                    "a command must follow",
		"lock a true":                                                  "put -- before the command",
		"lock a --ttl 10ms -- true":                                    "--ttl must",
		"lock a --wait -1s -- true":                                    "--wait must",
		"lock a --grace 8s -- true":                                    "half of --ttl (7.5s)",
		"lock a --db 16 -- true":                                       "--db must",
		"lock a --min-hold -1s -- true":                                "--min-hold must",
		"lock a --min-hold 9000h -- true":                              "--min-hold must",
		"lock a --conflict-exit-code 256 -- x":                         "from 0 to 255",
		"lock a --min-hold 5 -- true":                                  "--min-hold",
		"register web":                                                 "a pool and a member",
		"register web a --weight NaN":                                  "--weight must",
		"register web a --weight -1":                                   "--weight must",
		"register web a --check 127.0.0.1:1/x":                         "--check must",
		"register web a --check tcp://127.0.0.1":                       "tcp://HOST:PORT",
		"register web a --check tcp://127.0.0.1:0":                     "tcp://HOST:PORT",
		"register web a --check tcp://127.0.0.1:65536":                 "tcp://HOST:PORT",
		"register web a --check tcp://127.0.0.1:1/x":                   "tcp://HOST:PORT",
		"register web a --check tcp://:1":                              "tcp://HOST:PORT",
		"register web a --check-passes 3":                              "need --check",
		"register web a --check tcp://127.0.0.1:1 --check-passes 0":    "must be positive",
		"register web a --check=":                                      "--check must",
		"register web a --check-failures 3":                            "need --check",
		"register web a --check http://127.0.0.1:1 --check-interval 0": "must be positive",
		"watch":                         "needs a key",
		"watch a b":                     `unexpected argument "b"`,
		"watch a --from=":               "--from needs",
		"watch a --exec=":               "--exec needs a command",
		"watch a --exec cat --prefix":   "one pool",
		"watch a --exec cat --from now": "one pool",
		"watch a --db -1":               "--db must",
	} {
		err := run(t.Context(), strings.Split(line, " "), io.Discard, io.Discard)
		if !isUsageError(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("coordd %s: got %v, want a usage error with %q", line, err, want)
		}
	}
}
