package main

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/health"
)

const locateHelp = `Shows each key's slot, group, leader and replicas, and whether the keys share a
group. The keys need not exist, and the database does not matter. Put -- before
keys that begin with a dash.

Any node can answer, even without a quorum. The cluster's problems and a running
reshard are printed as warnings. An ACL user needs the permission +cluster|status.`

func locateCommand(opts *remote.Options) *cobra.Command {
	cmd := &cobra.Command{
		Use: "locate KEY...", Short: "Show the slot, group and nodes of keys", Long: locateHelp,
		Example: "  coordd cluster locate --addr a:6379 user:1 '{user:1}:cart'", ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, keys []string) error {
			if len(keys) == 0 {
				return usagef(cmd, "locate takes at least one KEY")
			}
			return runLocate(cmd, opts, keys)
		},
	}
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		unknown, ok := errors.AsType[*pflag.NotExistError](err)
		if !ok {
			return flagError(cmd, err)
		}
		return usagef(cmd, "%v%s; put -- before keys that begin with a dash", err, suggestFlag(cmd, unknown.GetSpecifiedName()))
	})
	return cmd
}

func runLocate(cmd *cobra.Command, opts *remote.Options, keys []string) error {
	conn, err := opts.Dial(cmd.Context())
	if err != nil {
		return err
	}
	defer conn.Close()
	report, err := fetchStatus(conn)
	if err == nil {
		report, err = awaitElections(conn, report)
	}
	if err != nil {
		return err
	}
	locations, err := report.Locate(keys)
	if err != nil {
		return err
	}
	warnAboutLocations(cmd.ErrOrStderr(), report)
	if opts.JSON {
		return writeLocations(cmd.OutOrStdout(), keys, locations)
	}
	return printLocations(cmd.OutOrStdout(), keys, locations)
}

func warnAboutLocations(stderr io.Writer, report health.Report) {
	printProblems(stderr, report)
	if report.Reshard != nil {
		fmt.Fprintln(stderr, "warning: a reshard is running, so keys may still move:", reshardSummary(*report.Reshard))
	}
}

// locatedKey is a key in the output of --json.
type locatedKey struct {
	Key       *string `json:"key,omitempty"`
	KeyBase64 []byte  `json:"key_base64,omitempty"`
	health.Location
}

func writeLocations(stdout io.Writer, keys []string, locations health.Locations) error {
	located := make([]locatedKey, len(keys))
	for i := range keys {
		text, raw := remote.TextOrBytes(&keys[i])
		located[i] = locatedKey{text, raw, locations[i]}
	}
	return remote.WriteJSON(stdout, map[string]any{"keys": located, "same_group": locations.SameGroup(), "same_slot": locations.SameSlot()})
}

func printLocations(stdout io.Writer, keys []string, locations health.Locations) error {
	table := remote.NewTable(stdout)
	table.Line("KEY", "SLOT", "GROUP", "LEADER", "REPLICAS")
	for i, l := range locations {
		leader := "none"
		if l.Leader != nil {
			leader = l.Leader.Name
		}
		table.Line(keyText(keys[i]), l.Slot, l.Group, leader, hostsText(l.Replicas))
	}
	if summary := locations.Summary(); summary != "" {
		table.Line()
		table.Line(summary)
	}
	return table.Flush()
}

// keyText quotes a key that would not read as one cell, or that looks like a quoted key.
func keyText(key string) string {
	if key == "" || strings.ContainsAny(key, ` "`) {
		return strconv.Quote(key)
	}
	return remote.Printable(key)
}

func hostsText(hosts []health.Host) string {
	names := make([]string, len(hosts))
	for i, host := range hosts {
		names[i] = host.Name
		if !host.Up {
			names[i] += "(down)"
		}
	}
	return strings.Join(names, ",")
}
