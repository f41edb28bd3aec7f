package settings

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"coordd/internal/textfile"
)

// Value is the text of a setting's value and where it was written.
type Value struct {
	Text string
	From string // "--groups", "COORDD_GROUPS", "coordd.conf:3: groups", "the default of groups"

	unquoted bool   // written in the config file without quotes
	disabled bool   // see DisableClientPort
	replaced string // the text that this value has overridden
	earlier  *Value // the previous occurrence of a directive that accumulates
}

// occurrences returns the earlier values and g, in the order written.
func (g Value) occurrences() (all []Value) {
	for p := &g; p != nil; p = p.earlier {
		all = append(all, *p)
	}
	slices.Reverse(all)
	return all
}

// wrap prefixes err with the value's source.
func (g Value) wrap(err error) error { return fmt.Errorf("%s: %w", g.From, err) }

// invalid returns an ErrInvalid prefixed with the value's source.
func (g Value) invalid(format string, args ...any) error {
	return invalidError{g.wrap(fmt.Errorf(format, args...))}
}

// envName is the variable of the setting called name.
func envName(name string) string {
	return "COORDD_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}

func readDefaults(rows []setting) Values {
	defaults := make(Values, len(rows))
	for _, row := range rows {
		if row.defaultValue != "" {
			defaults[row.name] = Value{Text: row.defaultValue, From: defaultOf(row.name)}
		}
	}
	return defaults
}

// defaultOf is the Value.From of a setting that was not given.
func defaultOf(name string) string { return "the default of " + name }

// ErrInvalid matches errors about a setting's name or value, as opposed to I/O errors.
var ErrInvalid = errors.New("invalid setting")

type invalidError struct{ error }

func (e invalidError) Unwrap() []error { return []error{e.error, ErrInvalid} }

// Invalidf formats an error that matches ErrInvalid.
func Invalidf(format string, args ...any) error { return invalidError{fmt.Errorf(format, args...)} }

// Values holds unparsed settings by name.
type Values map[string]Value

// add records one more occurrence of a setting. The last one wins unless it accumulates.
func (v Values) add(name string, g Value) {
	name = canonicalName(name)
	switch earlier, repeated := v[name]; {
	case name == "addr":
		delete(v, "bind")
		delete(v, "port")
	case repeated && Accumulates(name):
		g.earlier = &earlier
	default:
		g.replaced = earlier.Text
	}
	v[name] = g
}

// overlay adds the values of a source with higher precedence. Those of a directive that
// accumulates have one line for each occurrence.
func (v Values) overlay(top Values) {
	for _, name := range slices.Sorted(maps.Keys(top)) { // addr comes before bind and port
		switch g := top[name]; {
		case name == "client-output-buffer-limit": // a setting like any other across sources
			v[name] = g
		case Accumulates(name):
			for line := range strings.SplitSeq(g.Text, "\n") {
				v.add(name, Value{Text: line, From: g.From})
			}
		default:
			v.add(name, g)
		}
	}
}

// FromProcess merges flags, environment variables and the config file, in that order of precedence. An empty
// variable counts as unset. input is lines from standard input, which follow the config file.
// With an error it still returns the values that it could read.
func FromProcess(flags map[string]string, environ []string, input string) (Values, error) {
	variables, given := Values{}, Values{}
	for _, row := range declaredRows() {
		variable := envName(row.name)
		for _, pair := range environ {
			if text, ok := strings.CutPrefix(pair, variable+"="); ok && text != "" && !serviceLink.MatchString(pair) {
				variables[row.name] = Value{Text: text, From: variable}
				break
			}
		}
	}
	for name, text := range flags {
		given[name] = Value{Text: text, From: "--" + name}
	}
	return merge(input, variables, given)
}

// WithConfigFile returns v laid over the config file that v names, if any.
func (v Values) WithConfigFile() (Values, error) { return merge("", nil, v) }

func merge(input string, variables, given Values) (Values, error) {
	r := newConfigReader()
	if file := cmp.Or(given["config"], variables["config"]); file != (Value{}) {
		r.readFile(file.Text, file)
	}
	text, err := textfile.Decode([]byte(input))
	if err != nil {
		return nil, Invalidf("stdin: %w", err)
	}
	r.readText("stdin", string(text))
	for _, pattern := range textfile.Lines([]byte(given["include"].Text)) {
		r.include(Value{Text: pattern, From: given["include"].From}, ".")
	}
	if cmp.Or(variables["addr"].Text, r.values["addr"].Text) != "" {
		// A deployment that sets addr may use these names for itself, say for a published port.
		delete(variables, "bind")
		delete(variables, "port")
	}
	r.values.overlay(variables)
	r.values.overlay(given)
	delete(r.values, "include")
	r.values.foldAddress()
	if len(r.problems) > 0 {
		r.problems = append(r.problems, new(Settings).set(r.values)...) // what Parse would report next
	}
	return r.values, joinProblems(r.problems)
}

func joinProblems(problems []error) error {
	if len(problems) > 1 {
		return fmt.Errorf("%d problems in the configuration:\n%w", len(problems), errors.Join(problems...))
	}
	return errors.Join(problems...)
}

// Parse applies defaults and validates the result. It reads the password and secret files.
func (v Values) Parse(external ExternalTLS) (Settings, error) {
	s := Settings{ExternalTLS: external}
	values := readDefaults(declaredRows())
	maps.Copy(values, v)
	if err := joinProblems(s.set(values)); err != nil {
		return Settings{}, err
	}
	s.DefaultSnapshotEntries, s.DefaultSnapshotBytes = v["snapshot-entries"].Text == "", v["snapshot-bytes"].Text == ""
	s.Redis, s.Replicated = v.redisFiles(), s.replicatedAmong(v)
	s.HasPeerSettings = s.PeerAddr != "" || s.PeerAdvertise != "" || len(s.Join) > 0 || len(s.Secrets) > 0 || s.SecretFile != "" || s.TLSCluster == "yes"
	s.defaultRedisPeerAddr(values)
	if err := cmp.Or(s.complete(values), s.completeUsers(values)); err != nil {
		return Settings{}, err
	}
	return s, nil
}

// set stores values in s, and returns an error for each that is invalid on its own.
func (s *Settings) set(values Values) []error {
	problems := values.checkNames()
	for _, row := range s.rows() {
		last, ok := values[row.name]
		if !ok {
			continue
		}
		for _, g := range last.occurrences() {
			if err := row.set(row.canonicalValue(g.Text)); err != nil {
				problems = append(problems, g.invalid("%w", err))
			}
		}
	}
	return problems
}

// Ephemeral reports whether the ephemeral setting is on.
func (v Values) Ephemeral() bool { return strings.EqualFold(v["ephemeral"].Text, "yes") }
