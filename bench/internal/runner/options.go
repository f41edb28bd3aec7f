package runner

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"coordd/bench/internal/stats"
)

// Options are what the flags of all suites decide.
type Options struct {
	Root   string // of the repository
	Coordd string // the binary to measure
	Before string // another build of coordd; "": none
	Redis  string // the binary of redis-server

	Rule  stats.Rule    // Min is the number of rounds where that is fixed
	Turn  time.Duration // of one load on one system
	Quick bool
	Short bool

	pattern *regexp.Regexp // of -run; nil: everything
	dir     string         // has the temporary directories
	out     string         // the page to write; "": none
	label   string         // the binary of -coordd, if that is set
	command string         // repeats this run
	limit   time.Duration
}

// listComma separates alternatives in -run. A comma within a name precedes a digit or a space.
var listComma = regexp.MustCompile(`,([a-zA-Z])`)

func (s Suite) parseFlags(root string, args []string, usage io.Writer) (Options, error) {
	o := Options{Root: root, Redis: "redis-server"}
	flags := flag.NewFlagSet(s.Name, flag.ContinueOnError)
	flags.SetOutput(usage)
	flags.BoolVar(&o.Quick, "quick", false, "one round")
	flags.BoolVar(&o.Short, "short", false, "one round of short turns on little data, to check that the benchmark works")
	flags.Func("run", "measure only what matches a `regexp`, or one of several with commas", func(expr string) (err error) {
		o.pattern, err = regexp.Compile(listComma.ReplaceAllString(expr, "|$1"))
		return err
	})
	flags.IntVar(&o.Rule.Min, "rounds", cmp.Or(s.Rounds, 5), "rounds; the minimum where they go on until a ratio is precise")
	flags.IntVar(&o.Rule.Max, "max-rounds", cmp.Or(s.MaxRounds, 10), "maximum rounds where they go on until a ratio is precise")
	within := flags.Float64("within", 7, "a ratio is precise if its 95% interval is within this `percent`")
	flags.DurationVar(&o.Turn, "turn", cmp.Or(s.Turn, 1500*time.Millisecond), "length of one load on one system")
	flags.DurationVar(&o.limit, "limit", time.Hour, "limit of the whole run")
	flags.StringVar(&o.dir, "dir", filepath.Join(root, "bench", "tmp"), "`directory` for the servers' data, on the disk to be measured")
	flags.StringVar(&o.out, "out", "", "`file` that gets the output, or - for none (default: the suite's page, after a full run of this tree)")
	flags.Func("coordd", "the coordd `binary` to measure (default: built from this tree)", BinaryFlag(&o.Coordd))
	flags.Func("redis", "the redis-server `binary` (default: on the PATH)", BinaryFlag(&o.Redis))
	if s.Before {
		flags.Func("before", "another coordd `binary` to compare with", BinaryFlag(&o.Before))
	}
	if s.Flags != nil {
		s.Flags(flags)
	}
	err := flags.Parse(args)
	switch {
	case err != nil:
		return o, err
	case flags.NArg() > 0:
		return o, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case o.Rule.Min < 1 || !(*within > 0) || o.Turn <= 0 || o.limit <= 0:
		return o, errors.New("-rounds, -within, -turn and -limit must be positive")
	}
	o.Rule.Within, o.label = *within/100, o.Coordd
	o.command = s.makeCommand(flags, o.pattern)
	o.shorten(flags)
	o.choosePage(s)
	o.dir, err = filepath.Abs(o.dir)
	return o, err
}

// makeCommand returns the make target with the flags that were given. It leaves out paths, which
// mean nothing on another machine.
func (s Suite) makeCommand(flags *flag.FlagSet, pattern *regexp.Regexp) string {
	var given []string
	flags.Visit(func(f *flag.Flag) {
		value := f.Value.String() // empty for -run and for binaries
		if value != "" && f.Name != "dir" && f.Name != "out" {
			given = append(given, "-"+f.Name+"="+value)
		}
	})
	if pattern != nil {
		given = append(given, "-run='"+pattern.String()+"'")
	}
	command := "make " + cmp.Or(s.Target, "bench-"+s.Name)
	if len(given) > 0 {
		command += ` BENCH="` + strings.Join(given, " ") + `"`
	}
	return command
}

// shorten applies -quick and -short to the flags that were not given.
func (o *Options) shorten(flags *flag.FlagSet) {
	given := map[string]bool{}
	flags.Visit(func(f *flag.Flag) { given[f.Name] = true })
	if (o.Quick || o.Short) && !given["rounds"] {
		o.Rule.Min = 1
	}
	if (o.Quick || o.Short) && !given["max-rounds"] {
		o.Rule.Max = 1
	}
	if !given["turn"] {
		o.Turn = o.Span(o.Turn)
	}
}

func (o *Options) choosePage(s Suite) {
	full := !o.Quick && !o.Short && o.Coordd == "" && o.Before == "" && (o.pattern == nil || s.Sections)
	switch {
	case o.out == "-":
		o.out = ""
	case o.out == "" && full && s.Page != "":
		o.out = filepath.Join(o.Root, "bench", s.Page)
	}
}

// Size returns an amount of data or of requests: n, or a hundredth of it with -short.
func (o *Options) Size(n int) int {
	if o.Short {
		return (n + 99) / 100
	}
	return n
}

// Span returns the length of a measurement: d, or a twentieth of it with -short.
func (o *Options) Span(d time.Duration) time.Duration {
	if o.Short {
		return d / 20
	}
	return d
}

// Filtered reports whether -run is set.
func (o *Options) Filtered() bool { return o.pattern != nil }

// BinaryFlag stores the absolute path of a program, because servers run in their own directories.
func BinaryFlag(path *string) func(string) error {
	return func(name string) (err error) {
		if *path, err = filepath.Abs(name); err == nil {
			_, err = exec.LookPath(*path)
		}
		return err
	}
}
