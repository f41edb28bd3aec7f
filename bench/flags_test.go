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
		"extra":                 `unexpected argument "extra"`,
		"-rounds 0":             "must be positive",
		"-slow -rtt -1ms":       "must not be negative",
		"-slow -clients 1,0":    `"0" is not a positive number`,
		"-slow -scale groups":   "cannot be combined",
		"-slow -before no-such": "no such file",
		"-slow -failover":       "cannot be combined",
		"-before " + os.Args[0]: "-before needs",
		"-fsync 5ms":            "-fsync needs -slow",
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
