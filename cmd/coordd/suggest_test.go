package main

import (
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"coordd/server/standalone"
)

func TestErrorsNameTheCommandThatWasMeant(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("coordd-local/node-1/stable", 0o700); err != nil {
		t.Fatal(err)
	}
	mistakes := map[string]string{
		"pick web":                      "redis-cli PICK",
		"lease grant 1000":              "redis-cli LEASE",
		"GET k":                         "redis-cli GET",
		"help schedule":                 "redis-cli SCHEDULE",
		"cluster nodes":                 "redis-cli CLUSTER NODES",
		"cluster status":                "did you mean coordd status?",
		"cluster backup --addr a:1 out": "did you mean coordd backup?",
		"reshard --groups 3":            "did you mean coordd cluster reshard?",
		"drain a:1":                     "did you mean coordd cluster drain?",
		"start":                         "serve",
		"--nodes 3":                     "did you mean coordd local --nodes?",
		"--password hunter2":            "did you mean --requirepass?",
		"status --requirepass hunter2":  "did you mean --password?",
		"local --password hunter2":      "coordd local -- --requirepass VALUE",
		"local --addr a:1":              "--port",
		"check coordd-local":            "did you mean coordd check coordd-local/node-1?",
		"recover coordd-local":          "did you mean coordd check coordd-local/node-1?",
		"cluster add a:1":               "coordd serve --join",
		"local 5":                       "did you mean --nodes 5?",
		"local status":                  "did you mean coordd status?",
		"local -- --groups 3":           "give it before --",
		"cluster reshard 3":             "did you mean --groups 3?",
		"status a:1":                    "goes after --addr",
		"status --addr http://a:1/":     "names an HTTP port",
	}
	for _, s := range standalone.Settings() {
		if localCommand().Flag(s.Name) == nil && !slices.Contains(ownSettings, s.Name) {
			mistakes["local --"+s.Name+" hunter2"] = "coordd local -- --" + s.Name + " VALUE"
		}
	}
	for line, want := range mistakes {
		err := run(t.Context(), strings.Fields(line), io.Discard, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("coordd %s: got %v, want %q", line, err, want)
		}
	}
}

func TestHelpFlagIsTheShortHelp(t *testing.T) {
	if flag, command := output(t, "--help"), output(t, "help"); flag != command {
		t.Errorf("--help has %d lines, and help %d", strings.Count(flag, "\n"), strings.Count(command, "\n"))
	}
}
