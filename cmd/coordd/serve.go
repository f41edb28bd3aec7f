package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"coordd/cmd/coordd/internal/leased"
	"coordd/server/standalone"
)

func serveCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "serve [CONFIG-FILE] [-] [--SETTING VALUE ...]", Short: "Run a node (the default command)", Args: cobra.ArbitraryArgs, RunE: runServe,
		DisableFlagsInUseLine: true, SuggestFor: []string{"start", "run"},
	}
	addSettingFlags(cmd)
	for _, name := range standalone.RedisDirectives() {
		cmd.Flags().String(name, "", "")
		cmd.Flag(name).Hidden = true
	}
	return cmd
}

// addSettingFlags defines a flag for each setting. standalone.Load validates the values.
func addSettingFlags(cmd *cobra.Command) {
	for _, s := range standalone.Settings() {
		summary, _, _ := strings.Cut(s.Doc, ". ")
		cmd.Flags().String(s.Name, s.Default, summary)
		if choices := strings.Split(s.Syntax, "|"); len(choices) > 1 {
			cobra.CheckErr(cmd.RegisterFlagCompletionFunc(s.Name, cobra.FixedCompletions(choices, cobra.ShellCompDirectiveNoFileComp)))
		}
	}
}

// givenSettings returns the flags that were given, by name. A file in args counts as --config.
func givenSettings(cmd *cobra.Command, args []string) (map[string]string, error) {
	flags := map[string]string{}
	cmd.Flags().Visit(func(f *pflag.Flag) { flags[f.Name] = f.Value.String() })
	if _, named := flags["config"]; !named && len(args) > 0 && isConfigPath(args[0]) {
		flags["config"], args = args[0], args[1:]
	}
	return flags, noArguments(cmd, args)
}

// parseServeFlags parses the arguments of coordd serve without running it.
func parseServeFlags(args []string) (map[string]string, error) {
	cmd := serveCommand()
	args, err := normalizeFlags(cmd, joinRedisArgs(cmd.Flags(), args))
	if err != nil {
		return nil, err
	}
	if err := cmd.ParseFlags(args); errors.Is(err, pflag.ErrHelp) {
		return nil, err
	} else if err != nil {
		return nil, flagError(cmd, err)
	}
	return givenSettings(cmd, cmd.Flags().Args())
}

// loadConfig returns the settings that coordd serve would run with.
func loadConfig(args []string) (*standalone.Config, error) {
	flags, err := parseServeFlags(args)
	if err != nil {
		return nil, err
	}
	return standalone.Load(flags, settingsEnviron())
}

// settingsEnviron leaves out the variables of an enclosing coordd lock, which would be
// reported as unknown settings.
func settingsEnviron() []string {
	return slices.DeleteFunc(os.Environ(), func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		return name == leased.LockNameVariable || name == leased.LockTokenVariable
	})
}

func runServe(cmd *cobra.Command, args []string) error {
	readsInput := slices.Contains(args, stdinArg)
	flags, err := givenSettings(cmd, slices.DeleteFunc(args, func(arg string) bool { return arg == stdinArg }))
	if err != nil {
		return err
	}
	var input string
	if readsInput {
		if input, err = readInput(cmd); err != nil {
			return fmt.Errorf("reading settings from standard input: %w", err)
		}
	}
	cfg, err := standalone.LoadWithInput(flags, settingsEnviron(), input)
	if err != nil {
		return err
	}
	if wantsDaemon(cfg) {
		return cfg.FormatError(daemonize(cmd.Context(), cfg, input))
	}
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	limitGarbage()
	goMemLimit := debug.SetMemoryLimit(-1)
	return standalone.Run(ctx, cfg, standalone.Process{
		Stdout: cmd.OutOrStdout(), Stderr: cmd.ErrOrStderr(), Exit: exit, GC: debug.FreeOSMemory,
		SetMemoryLimit: func(bytes int64) { debug.SetMemoryLimit(min(bytes, goMemLimit)) },
		OnSIGHUP:       func(f func()) { onSIGHUP(ctx, f) },
	})
}

// readInput reads standard input to its end, unless the command is interrupted first.
func readInput(cmd *cobra.Command) (string, error) {
	var input strings.Builder
	done := make(chan error, 1)
	go func() {
		_, err := io.Copy(&input, cmd.InOrStdin())
		done <- err
	}()
	select {
	case err := <-done:
		return input.String(), err
	case <-cmd.Context().Done():
		return "", context.Cause(cmd.Context())
	}
}
