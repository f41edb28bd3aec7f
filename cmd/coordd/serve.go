package main

import (
	"context"
	"errors"
	"os"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"coordd/server/standalone"
)

func serveCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "serve [--SETTING VALUE ...]", Short: "Run a node (the default command)", Args: noArguments, RunE: runServe,
		DisableFlagsInUseLine: true, ValidArgsFunction: cobra.NoFileCompletions,
	}
	addSettingFlags(cmd)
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

// changedFlags returns the flags that were given, by name.
func changedFlags(cmd *cobra.Command) map[string]string {
	flags := map[string]string{}
	cmd.Flags().Visit(func(f *pflag.Flag) { flags[f.Name] = f.Value.String() })
	return flags
}

// parseServeFlags parses the arguments of coordd serve without running it.
func parseServeFlags(args []string) (map[string]string, error) {
	cmd := serveCommand()
	if err := cmd.ParseFlags(normalizeFlags(cmd.Flags(), args)); errors.Is(err, pflag.ErrHelp) {
		return nil, err
	} else if err != nil {
		return nil, flagError(cmd, err)
	}
	return changedFlags(cmd), noArguments(cmd, cmd.Flags().Args())
}

// loadConfig returns the settings that coordd serve would run with.
func loadConfig(args []string) (*standalone.Config, error) {
	flags, err := parseServeFlags(args)
	if err != nil {
		return nil, err
	}
	return standalone.Load(flags, os.Environ())
}

func runServe(cmd *cobra.Command, _ []string) error {
	cfg, err := standalone.Load(changedFlags(cmd), os.Environ())
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	goMemLimit := debug.SetMemoryLimit(-1)
	return standalone.Run(ctx, cfg, standalone.Process{
		Stdout: cmd.OutOrStdout(), Stderr: cmd.ErrOrStderr(), Exit: exit, GC: runtime.GC,
		SetMemoryLimit: func(bytes int64) { debug.SetMemoryLimit(min(bytes, goMemLimit)) },
		OnSIGHUP:       func(f func()) { onSIGHUP(ctx, f) },
		Started:        func(activity func() uint64) { go newIdleGC(activity).run(ctx) },
	})
}
