package settings

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"coordd/server/internal/textfile"
)

// Value is the text of a setting's value and where it was written.
type Value struct {
	Text string
	From string // "--groups", "COORDD_GROUPS", "coordd.conf:3: groups", "the default of groups"

	unquoted bool // written in the config file without quotes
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
	defaults := Values{}
	for _, row := range rows {
		if row.defaultValue != "" {
			defaults[row.name] = Value{Text: row.defaultValue, From: "the default of " + row.name}
		}
	}
	return defaults
}

// ErrInvalid matches errors about a setting's name or value, as opposed to I/O errors.
var ErrInvalid = errors.New("invalid setting")

type invalidError struct{ error }

func (e invalidError) Unwrap() []error { return []error{e.error, ErrInvalid} }

// Invalidf formats an error that matches ErrInvalid.
func Invalidf(format string, args ...any) error { return invalidError{fmt.Errorf(format, args...)} }

// Values holds unparsed settings by name.
type Values map[string]Value

// FromCommandLine merges flags, environment variables and the config file, in that
// order of precedence. An empty variable counts as unset.
func FromCommandLine(flags map[string]string, environ []string) (Values, error) {
	values := Values{}
	for _, row := range new(Settings).rows() {
		variable := envName(row.name)
		for _, pair := range environ {
			if text, ok := strings.CutPrefix(pair, variable+"="); ok && text != "" {
				values[row.name] = Value{Text: text, From: variable}
				break
			}
		}
	}
	for name, text := range flags {
		values[name] = Value{Text: text, From: "--" + name}
	}
	return values.WithConfigFile()
}

// WithConfigFile returns v laid over the config file that v names, if any.
func (v Values) WithConfigFile() (Values, error) {
	file, ok := v["config"]
	if !ok {
		return v, nil
	}
	content, err := textfile.Read(file.Text)
	if err != nil {
		return nil, file.wrap(err)
	}
	merged, err := parseConfigFile(new(Settings).rows(), file.Text, string(content))
	if err != nil {
		return nil, err
	}
	maps.Copy(merged, v)
	return merged, nil
}

// Parse applies defaults and validates the result. It reads the password and secret files.
func (v Values) Parse(external ExternalTLS) (Settings, error) {
	s := Settings{ExternalTLS: external}
	rows := s.rows()
	for _, name := range slices.Sorted(maps.Keys(v)) {
		if !slices.ContainsFunc(rows, func(row setting) bool { return row.name == name }) {
			return Settings{}, v[name].invalid("unknown setting; see coordd help serve")
		}
	}
	values := readDefaults(rows)
	maps.Copy(values, v)
	for _, row := range rows {
		if value, ok := values[row.name]; ok {
			if err := row.set(value.Text); err != nil {
				return Settings{}, value.invalid("%w", err)
			}
		}
	}
	if err := s.complete(values); err != nil {
		return Settings{}, err
	}
	return s, nil
}
