package main

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"coordd/server/servertest"
)

func TestRedisCLIFlags(t *testing.T) {
	addr := servertest.Start(t, servertest.WithSetting("requirepass", "pw")).Addr()
	host, port, _ := net.SplitHostPort(addr)
	file := filepath.Join(t.TempDir(), "backup")
	expand := strings.NewReplacer("HOST", host, "PORT", port, "FILE", file).Replace
	for line, want := range map[string]string{
		"backup -h HOST -p PORT -a pw FILE":      "wrote",
		"status -u redis://:pw@HOST:PORT":        "leader",
		"status -p PORT -a pw":                   "leader",
		"cluster -h HOST -p PORT replicas -a pw": "every group on all nodes",
		"cluster replicas -h=HOST -p PORT -a pw": "every group on all nodes",
		"backup -h":                              "-h, --host",
		"cluster drain -h":                       "coordd cluster drain NODE",
		"backup -h HOST --help":                  "Usage:",
	} {
		if got := output(t, strings.Fields(expand(line))...); !strings.Contains(got, want) {
			t.Errorf("coordd %s: no %q in\n%s", line, want, got)
		}
	}
	if _, err := os.Stat(file); err != nil {
		t.Error(err)
	}
	for line, want := range map[string]string{
		"backup -h -p PORT FILE":          "-h needs a host",
		"backup -p PORT FILE -h":          "-h needs a host",
		"backup -h= -p PORT FILE":         "needs a host",
		"lock -p PORT job df -h":          "-h needs a host",
		"-h HOST -p PORT backup FILE":     "after the subcommand",
		"-p PORT status":                  "options go after the subcommand, as in coordd status [OPTIONS]",
		"--addr HOST:PORT -a pw cluster":  "as in coordd cluster [OPTIONS]",
		"-a status -p PORT backup FILE":   "as in coordd backup [OPTIONS]",
		"--dir backup --bogus":            "unknown flag",
		"lock --bogus job status":         "unknown flag",
		"restore -h HOST FILE":            "does not connect",
		"status -h HOST:PORT":             "without a port",
		"status -p 70000":                 "from 1 to 65535",
		"status --addr HOST:PORT -p PORT": "give either",
	} {
		err := run(t.Context(), strings.Fields(expand(line)), io.Discard, io.Discard)
		if !isUsageError(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("coordd %s: got %v, want a usage error with %q", line, err, want)
		}
	}
}
