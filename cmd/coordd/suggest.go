package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"coordd/cmd/coordd/internal/remote"
	"coordd/server/standalone"
)

// The suggestions are parentheses to append to an error, or "". They repeat no value, which may be a password.

func didYouMean(choices ...string) string {
	if len(choices) == 0 {
		return ""
	}
	return " (did you mean " + strings.Join(choices, " or ") + "?)"
}

// similar returns the subcommands of cmd that resemble typed.
func similar(cmd *cobra.Command, typed string) []string {
	cmd.SuggestionsMinimumDistance = 2
	return cmd.SuggestionsFor(typed)
}

// suggestCommand is for a subcommand that cmd lacks. It may be at another level, or a command for redis-cli.
func suggestCommand(cmd *cobra.Command, typed string) string {
	if typed == "join" || typed == "add" {
		return " (start the new node with coordd serve --join)"
	}
	if other := findBelow(cmd.Root(), typed); other != nil && other != cmd {
		return didYouMean(other.CommandPath())
	}
	name := append(strings.Fields(cmd.CommandPath())[1:], typed)
	if standalone.IsCommand(strings.Join(name, "|")) {
		return " (send it with a Redis client, as in redis-cli " + strings.ToUpper(strings.Join(name, " ")) + " ...)"
	}
	return didYouMean(similar(cmd, typed)...)
}

// findBelow returns the subcommand with a name at any level, or nil.
func findBelow(cmd *cobra.Command, name string) *cobra.Command {
	for _, sub := range cmd.Commands() {
		if sub.Name() == name && !sub.Hidden {
			return sub
		}
		if found := findBelow(sub, name); found != nil {
			return found
		}
	}
	return nil
}

// suggestArgument is for an argument of a subcommand that takes none.
func suggestArgument(cmd *cobra.Command, arg string) string {
	_, notNumber := strconv.Atoi(arg)
	switch other := findBelow(cmd.Root(), arg); {
	case other != nil && cmd.Name() == "local":
		return didYouMean(other.CommandPath())
	case notNumber == nil && cmd.Name() == "local":
		return didYouMean("--nodes " + arg)
	case notNumber == nil && cmd.Name() == "reshard":
		return didYouMean("--groups " + arg)
	case connects(cmd) && strings.Contains(arg, ":"):
		return " (an address goes after --addr)"
	}
	return ""
}

// suggestFlag is for a flag that cmd lacks.
func suggestFlag(cmd *cobra.Command, name string) string {
	isPassword := strings.HasPrefix(name, "password") || strings.HasPrefix(name, "requirepass")
	setting := strings.Replace(name, "password", "requirepass", 1)
	isSetting := serveCommand().Flag(setting) != nil
	switch {
	case cmd.Name() == "local" && isSetting:
		return suggestLocalSetting(setting)
	case cmd.Name() == "serve" && name == "nodes":
		return didYouMean("coordd local --nodes")
	case cmd.Name() == "serve" && isSetting:
		return didYouMean("--" + setting)
	case connects(cmd) && isSetting && isPassword:
		return didYouMean("--" + strings.Replace(name, "requirepass", "password", 1))
	}
	// cobra only suggests commands, so present the flags to it as commands.
	var flags cobra.Command
	cmd.Flags().VisitAll(func(f *pflag.Flag) { flags.AddCommand(&cobra.Command{Use: "--" + f.Name, RunE: noArguments}) })
	return didYouMean(similar(&flags, "--"+name)...)
}

func suggestLocalSetting(name string) string {
	if slices.Contains(ownSettings, name) {
		return " (coordd local sets this for each node; --port, --http-port and --tls change its ports)"
	}
	return " (settings go after --, as in coordd local -- --" + name + " VALUE)"
}

// withNodeDirectory extends an error about a directory that has data directories inside, as that of coordd local does.
// A recovery begins with a check too, to find the newest.
func withNodeDirectory(err error, dir string) error {
	if err == nil || isDataDirectory(dir) {
		return err
	}
	entries, _ := os.ReadDir(dir) // err says why not
	for _, entry := range entries {
		if inside := filepath.Join(dir, entry.Name()); isDataDirectory(inside) {
			return fmt.Errorf("%w%s", err, didYouMean("coordd check "+remote.Printable(inside)))
		}
	}
	return err
}

// isDataDirectory also accepts a damaged one, which may have old files of a recovery inside.
func isDataDirectory(dir string) bool {
	return slices.ContainsFunc([]string{"node.json", "stable", "group-0"}, func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	})
}
