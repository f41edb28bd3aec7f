package main

import (
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"coordd/server/standalone"
)

func writeFile(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestEverySettingIsExplained(t *testing.T) {
	help := output(t, "help", "serve")
	flat := strings.Join(strings.Fields(help), " ")
	seen := map[string]bool{}
	for _, row := range standalone.Settings() {
		if seen[row.Name] {
			t.Errorf("%s stands in the table twice", row.Name)
		}
		seen[row.Name] = true
		if len(row.Doc) < 40 || !strings.HasSuffix(row.Doc, ".") || strings.Contains(row.Doc, "  ") {
			t.Errorf("%s is explained by %q", row.Name, row.Doc)
		}
		if row.Default == "" && !strings.Contains(row.Doc, "Default: ") {
			t.Errorf("%s says nothing of its default", row.Name)
		}
		for _, want := range []string{"--" + row.Name + " " + row.Syntax, row.Variable, row.Doc, row.Default} {
			if !strings.Contains(flat, want) {
				t.Errorf("the help page lacks %q", want)
			}
		}
	}
	for line := range strings.Lines(help) {
		if len(line) > 100 {
			t.Errorf("too long for a terminal: %s", line)
		}
	}
}

func output(t *testing.T, args ...string) string {
	t.Helper()
	var out strings.Builder
	if err := run(t.Context(), args, &out, io.Discard); err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return out.String()
}

func TestHelpVersionAndCompletion(t *testing.T) {
	for want, lines := range map[string][]string{
		"coordd " + standalone.Version() + " (go": {"version", "version --short", "--version", "-version"},
		"COORDD_ADDR":         {"help serve", "serve -groups 3 -help --bogus"},
		"coordd help serve":   {"help", "--help", "-help", "-h", "--h"},
		"--nodes N":           {"help local", "local -help"},
		"Usage:":              {"help help", "help version", "check x -help", "recover -h"},
		"__complete":          {"completion bash", "completion zsh", "completion fish"},
		"lease":               {"__complete --reads l", "__complete serve --reads l"},
		"--heartbeat-timeout": {"__complete --h"},
	} {
		for _, line := range lines {
			if got := output(t, strings.Fields(line)...); !strings.Contains(got, want) {
				t.Errorf("coordd %s: no %q in\n%s", line, want, got)
			}
		}
	}
}

func TestUsageErrors(t *testing.T) {
	for line, want := range map[string]string{
		"serv":               "did you mean serve?",
		"recovr --help":      "did you mean recover?",
		"locl --nodes 3":     "did you mean local or lock or locks",
		"-gruops 3":          "did you mean --groups?",
		"--groups":           "needs an argument",
		"-groups=0":          `--groups: "0"`,
		"--addr 127.0.0.1:0": "tls-port",
		"serve stop":         `unexpected argument "stop"`,
		"help weather":       `unknown command "weather"`,
		"completion csh":     `unknown command "csh"`,
		"check":              "needs a data directory",
		"recover a --yes b":  `unexpected argument "b"`,
	} {
		err := run(t.Context(), strings.Fields(line), io.Discard, io.Discard)
		if !isUsageError(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("coordd %s: got %v, want a usage error with %q", line, err, want)
		}
	}
}

func TestSingleDashFlags(t *testing.T) {
	got, err := parseServeFlags(strings.Fields("-requirepass -help -dir -- -groups=2 --groups 3 -timeout -1 --"))
	if want := map[string]string{"requirepass": "-help", "dir": "--", "groups": "3", "timeout": "-1"}; err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}
