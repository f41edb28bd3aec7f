package main

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
)

// reportedError is a failure that the subcommand's own --json output already describes.
type reportedError struct{ error }

// Unwrap returns the failure.
func (e reportedError) Unwrap() error { return e.error }

// reportAsJSON prints a failure where --json would have printed the result, and returns the
// error with which to exit.
func reportAsJSON(cmd *cobra.Command, args []string, err error) error {
	if err == nil || errors.As(err, new(reportedError)) || !hasJSONFlag(cmd, args) {
		return err
	}
	report := map[string]any{"ok": false, "error": withoutPasswords(err.Error(), args)}
	if name := cmd.Name(); (name == "backup" || name == "export") && slices.Contains(args, stdio) {
		// Standard output holds the data, and a second message would spoil the JSON.
		return errors.Join(exitStatusOf(err), remote.NewJSONEncoder(cmd.ErrOrStderr()).Encode(report))
	}
	return errors.Join(err, remote.NewJSONEncoder(cmd.OutOrStdout()).Encode(report))
}

// hasJSONFlag finds --json in a command line that may not parse.
func hasJSONFlag(cmd *cobra.Command, args []string) (set bool) {
	if flag := cmd.LocalFlags().Lookup("json"); flag == nil || flag.Hidden {
		return false
	}
	for _, arg := range args {
		if arg == "--" {
			break
		}
		if name, value, hasValue := strings.Cut(arg, "="); name == "--json" || name == "-json" {
			on, _ := strconv.ParseBool(value)
			set = on || !hasValue
		}
	}
	return set
}
