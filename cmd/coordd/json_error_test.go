package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestErrorsAsJSON(t *testing.T) {
	expand := strings.NewReplacer("DOWN", fmt.Sprint("--json -p ", freePort(t, 1)), "JUNK", writeFile(t, "junk", "junk"), "DIR", t.TempDir()).Replace
	for line, want := range map[string]string{
		"status DOWN":                     "connection refused",
		"status --bogus -json":            "unknown flag",
		"status --json -h":                "needs a host",
		"backup DOWN DIR/backup":          "connection refused",
		"backup DOWN -":                   "connection refused",
		"export DOWN DIR/rdb":             "connection refused",
		"cluster drain DOWN node":         "connection refused",
		"cluster reshard DOWN --groups 2": "connection refused",
		"restore --json --dir DIR/d JUNK": "cannot restore",
		"check --json JUNK":               "backup",
		"check --json DIR/missing":        "no such file",
		"import DOWN DIR/missing":         "no such file",
		"import DOWN JUNK":                "not an RDB file",
	} {
		var stdout, stderr strings.Builder
		err := run(t.Context(), strings.Fields(expand(line)), &stdout, &stderr)
		out, other := stdout.String(), stderr.String()
		if strings.HasSuffix(line, " -") { // standard output is for the data
			out, other = other, out
		}
		var got struct {
			OK    *bool
			Error string
		}
		if json.Unmarshal([]byte(out), &got) != nil || got.OK == nil || *got.OK || !strings.Contains(got.Error, want) || other != "" || err == nil {
			t.Errorf("coordd %s: printed %q and %q, error %v; want one object with %q", line, out, other, err, want)
		}
	}
}

func TestErrorsHideThePasswordsOfURLs(t *testing.T) {
	for _, password := range []string{"hunter2", `hunter2"x`, "hunter2,x", "hunter2@x", "hunter2/x", "hunter2%zz"} {
		url := "redis://ops:" + password + "@127.0.0.1:" + fmt.Sprint(freePort(t, 1))
		for _, line := range []string{
			"URL", "status URL", "status --json URL", "status --addr URL", "status --json --addr URL", "status -p URL", "status -h URL", "status --url=URL",
			"serve --addr URL", "serve --join URL", "serve --log-format json --peer-addr URL", "check --json URL", "import --json URL",
		} {
			var out strings.Builder
			args := strings.Fields(strings.ReplaceAll(line, "URL", url))
			if err := run(t.Context(), args, &out, &out); err != nil {
				printError(&out, args, err)
			}
			if out.Len() == 0 || strings.Contains(out.String(), "hunter2") {
				t.Errorf("coordd %s: %s", args, &out)
			}
		}
	}
}
