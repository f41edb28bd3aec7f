package main

import (
	"flag"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
)

func parseTestFlags(args ...string) (config, error) {
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	return parseFlags(flags, args)
}

func TestBadFlagsAreNamed(t *testing.T) {
	for args, want := range map[string]string{
		"extra":                            `unexpected argument "extra"`,
		"-rounds 0":                        "must be positive",
		"-slow -rtt -1ms":                  "must not be negative",
		"-slow -clients 1,0":               `"0" is not a positive number`,
		"-slow -scale groups":              "cannot be combined",
		"-slow -before no-such":            "no such file",
		"-slow -failover":                  "cannot be combined",
		"-scale all -before " + os.Args[0]: "cannot be combined",
		"-run (":                           "missing closing )",
		"-run nothing":                     "3 nodes: SET -P 1\n",
		"-run WAITAOF":                     "need -redis8",
		"-slow -run SET":                   "-run cannot be combined",
		"-failover -turn 1s":               "-turn cannot be combined",
		"-within NaN":                      "must be positive",
		"-turn 2m":                         "longer than -turn",
		"-max-rounds 3":                    "-max-rounds 3 is less than -rounds 5",
		"-fsync 5ms":                       "-fsync needs -slow",
	} {
		if _, err := parseTestFlags(strings.Fields(args)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", args, err, want)
		}
	}
}

func TestAnotherBinaryDoesNotOverwriteThePage(t *testing.T) {
	cfg, err := parseTestFlags("-slow", "-coordd", os.Args[0], "-clients", "7", "-rate", "0")
	if err != nil || cfg.out != "-" || !slices.Equal(cfg.slow.loads(), []slowLoad{{clients: 7}}) {
		t.Errorf("%+v, error %v", cfg, err)
	}
}

func TestFlagsSelectRows(t *testing.T) {
	for _, c := range []struct {
		args         string
		rows, phases int
		out          string
	}{
		{"-redis8 " + os.Args[0], 21, 3, ""},
		{"", 19, 3, ""},
		{"-quick", 13, 0, "-"},
		{"-run script", 4, 0, "-"},
		{"-quick -run PICK|snapshots", 1, 2, "-"},
		{"-before " + os.Args[0], 19, 0, "-"},
	} {
		cfg, err := parseTestFlags(strings.Fields(c.args)...)
		rows := chosenRows(cfg)
		if phases := len(chosenPhases(cfg)); err != nil || len(rows) != c.rows || phases != c.phases || cfg.out != c.out {
			t.Errorf("%+v: %d rows, %d phases, output %q, error %v", c, len(rows), phases, cfg.out, err)
		}
		for _, r := range rows {
			if r.contenders[0].isBefore() || r.contenders[len(r.contenders)-1].isBefore() != (cfg.before != "") {
				t.Errorf("%s: %s has the wrong binaries", c.args, r.name)
			}
		}
	}
}
