package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"coordd/server/standalone"
)

// run executes a command line.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	root := rootCommand(stdout, stderr)
	given := args
	args = withCommand(args)
	cmd, _, _ := root.Find(args[:1])
	if cmd == root && !strings.HasPrefix(args[0], "-") && !strings.HasPrefix(args[0], cobra.ShellCompRequestCmd) {
		return noSubcommand(root, args) // cobra would let a later --help or --version succeed
	}
	if cmd.Name() == "serve" {
		args = joinRedisArgs(cmd.Flags(), args)
	}
	normalized, err := normalizeFlags(cmd, args)
	if err == nil {
		root.SetArgs(normalized)
		err = root.ExecuteContext(ctx)
	}
	if isUsageError(err) {
		if sub := subcommandAfterFlags(root, given); sub != nil {
			cmd, err = sub, usagef(sub, "options go after the subcommand, as in %s [OPTIONS]", sub.CommandPath())
		}
	}
	return reportAsJSON(cmd, args, err)
}

// subcommandAfterFlags returns the subcommand of a command line that begins with that
// subcommand's flags, which is the order of redis-cli. It returns nil for any other.
func subcommandAfterFlags(root *cobra.Command, args []string) *cobra.Command {
	for _, sub := range root.Commands() {
		if i := slices.Index(args, sub.Name()); i > 0 {
			flags := flagsBelow(sub)
			flags.SetOutput(io.Discard)
			if flags.Parse(args[:i]) == nil && flags.NArg() == 0 {
				return sub
			}
		}
	}
	return nil
}

// runRoot handles --version itself. A custom cobra template would make the linker keep every exported
// method of every package, which is a quarter of the binary and of an idle node's RSS.
func runRoot(cmd *cobra.Command, args []string) error {
	if asked, _ := cmd.Flags().GetBool("version"); asked {
		return printVersion(cmd, args)
	}
	return runServe(cmd, args)
}

func printVersion(cmd *cobra.Command, _ []string) error {
	_, err := fmt.Fprintf(cmd.OutOrStdout(), "coordd %s (%s, %s/%s)\n", standalone.Version(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
	return err
}

func rootCommand(stdout, stderr io.Writer) *cobra.Command {
	root := &cobra.Command{
		Use: "coordd", Long: rootHelp, Example: rootExample,
		Args: noSubcommand, RunE: runRoot,
		SilenceErrors: true, SilenceUsage: true,
	}
	root.SetOut(stdout)
	root.SetErr(stderr)
	root.SetFlagErrorFunc(flagError)
	addSettingFlags(root)
	root.Flags().BoolP("version", "v", false, "version for coordd")
	root.AddCommand(serveCommand(), localCommand(), statusCommand(), checkCommand(), recoverCommand(), &cobra.Command{
		Use: "version", Short: "Print the version", DisableFlagParsing: true, RunE: printVersion,
	})
	root.AddCommand(importCommand(), exportCommand())
	root.AddCommand(backupCommand(), restoreCommand())
	root.AddCommand(clusterCommand(), healthCommand(), preStopCommand())
	root.AddCommand(lockCommand(), registerCommand(), watchCommand(), guardCommand())
	root.AddCommand(queueCommand(), poolCommand(), locksCommand())
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	// By default these two succeed on an unknown argument.
	help, _, _ := root.Find([]string{"help"})
	help.Args = func(_ *cobra.Command, args []string) error {
		topic, rest, _ := root.Find(args)
		return noSubcommand(topic, rest)
	}
	completion, _, _ := root.Find([]string{"completion"})
	completion.Args, completion.Run = noSubcommand, root.HelpFunc()
	root.SetHelpFunc(helpWithSettings(root.HelpFunc()))
	return root
}

// withCommand inserts the default command, serve, if args name none.
func withCommand(args []string) []string {
	if len(args) > 0 && !isConfigPath(args[0]) {
		if name := strings.TrimLeft(args[0], "-"); name == args[0] || slices.Contains([]string{"h", "help", "v", "version"}, name) {
			return args
		}
	}
	return append([]string{"serve"}, args...)
}

// flagsBelow returns the flags of cmd and of its nested subcommands.
func flagsBelow(cmd *cobra.Command) *pflag.FlagSet {
	flags := pflag.NewFlagSet(cmd.Name(), pflag.ContinueOnError)
	flags.AddFlagSet(cmd.LocalFlags())
	if cmd.HasParent() {
		for _, sub := range cmd.Commands() {
			flags.AddFlagSet(flagsBelow(sub))
		}
	}
	return flags
}

// normalizeFlags translates the syntax of Go's flag package for pflag: a long flag may
// have a single dash, and whatever follows a help flag is ignored.
func normalizeFlags(cmd *cobra.Command, args []string) ([]string, error) {
	if len(args) > 0 && strings.HasPrefix(args[0], cobra.ShellCompRequestCmd) {
		return args, nil
	}
	flags := flagsBelow(cmd)
	args = slices.Clone(args)
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		arg, isFlag := strings.CutPrefix(args[i], "-")
		if !isFlag {
			continue
		}
		arg = strings.TrimPrefix(arg, "-")
		name, _, hasValue := strings.Cut(arg, "=")
		if name == "help" || args[i] == "--h" || args[i] == "-h" && asksForHelp(cmd, args[:i], args[i+1:]) {
			return append(args[:i], "--help"), nil
		}
		if name == "h" {
			if err := checkHostFlag(cmd, hasValue || i+1 < len(args) && !strings.HasPrefix(args[i+1], "-")); err != nil {
				return nil, err
			}
		}
		if len(name) > 1 {
			args[i] = "--" + arg
		}
		f := flags.Lookup(name)
		if len(name) == 1 {
			f = flags.ShorthandLookup(name)
		}
		if f != nil && f.NoOptDefVal == "" && !hasValue {
			i++ // the value may start with a dash
		}
	}
	return args, nil
}

func connects(cmd *cobra.Command) bool { return cmd.LocalFlags().Lookup("host") != nil }

// asksForHelp decides what an -h between two parts of a command line means. Help exits with
// status 0, so it must not be the answer to redis-cli's -h HOST, even if HOST is missing.
func asksForHelp(cmd *cobra.Command, before, after []string) bool {
	_, operands, _ := cmd.Root().Find(before)
	return len(after) == 0 && (len(operands) == 0 || !connects(cmd))
}

// checkHostFlag explains an -h that is neither a request for help nor a usable host.
func checkHostFlag(cmd *cobra.Command, hasValue bool) error {
	switch {
	case !cmd.HasParent() || cmd.Name() == "serve":
		return usagef(cmd, "-h HOST and other connection options go after the subcommand")
	case !connects(cmd):
		return usagef(cmd, "%s does not connect to a server, so it takes no -h HOST", cmd.CommandPath())
	case !hasValue:
		return usagef(cmd, "-h needs a host")
	}
	return nil
}

func noSubcommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	return usagef(cmd, "unknown command %q%s", args[0], suggestCommand(cmd, args[0]))
}

func noArguments(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	return usagef(cmd, "unexpected argument %q%s", args[0], suggestArgument(cmd, args[0]))
}

func flagError(cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return usagef(cmd, "%v", err)
	}
	return usagef(cmd, "%v%s", err, suggestFlag(cmd, unknown.GetSpecifiedName()))
}

// usagef returns a one-line usageError that points to the help of cmd.
func usagef(cmd *cobra.Command, format string, args ...any) error {
	help := strings.TrimSpace("coordd help " + strings.TrimSpace(strings.TrimPrefix(cmd.CommandPath(), "coordd")))
	return usageError{fmt.Errorf("%s; see %s", fmt.Sprintf(format, args...), help)}
}
