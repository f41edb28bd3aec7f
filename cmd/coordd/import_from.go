package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"coordd/cmd/coordd/internal/follow"
	"coordd/cmd/coordd/internal/migrate"
)

const importFromHelp = `

--from copies a running server instead, or all shards of a Redis Cluster, by connecting
as a replica. With --follow, later writes are copied too. To cut over, stop the writers,
then press Enter or send SIGINT or SIGTERM: the import catches up, compares both sides,
and exits with status 0 only if they are equal. If the source is written meanwhile, or
on SIGHUP, it goes back to following. A second signal during the cut-over aborts.
After any failure, the same command with --resume continues.`

func (f *importFlags) addSourceFlags(flags *pflag.FlagSet) {
	s := &f.source
	flags.StringVar(&s.Addr, "from", "", "copy the running server at `URL`: redis[s]://[USER:PASSWORD@]HOST:PORT")
	flags.BoolVar(&f.follow, "follow", false, "keep copying the source's writes until the cut-over")
	flags.BoolVar(&f.resume, "resume", false, "with --follow, continue an unfinished import that had the same --from and --addr")
	flags.StringVar(&s.Master, "from-master", "", "--from is a comma-separated list of Sentinels; copy their master `NAME`")
	flags.StringVar(&s.User, "from-user", "", "ACL user `NAME` at the source")
	flags.StringVar(&s.PasswordFile, "from-password-file", "", "read the source's password from `FILE`")
	flags.StringVar(&s.SentinelUser, "from-sentinel-user", "", "ACL user `NAME` at the Sentinels, if their credentials are not the master's")
	flags.StringVar(&s.SentinelPasswordFile, "from-sentinel-password-file", "", "read the Sentinels' password from `FILE`")
	flags.StringVar(&s.CACert, "from-cacert", "", "CA certificate `FILE` to verify the source with")
	flags.StringVar(&s.Cert, "from-cert", "", "client certificate `FILE` for the source")
	flags.StringVar(&s.Key, "from-key", "", "private key `FILE` of that certificate")
	flags.StringVar(&s.SNI, "from-sni", "", "server `NAME` of the source to request and verify")
	flags.BoolVar(&s.Insecure, "from-insecure", false, "do not verify the source's certificate")
}

func (f *importFlags) checkArguments(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) > 0 && strings.Contains(args[0], "://"):
		return usagef(cmd, "the URL of a running server goes in --from")
	case f.source.Addr == "" && (f.follow || f.source != follow.Source{}):
		return usagef(cmd, "--follow and the --from-* flags need --from")
	case f.resume && !f.follow:
		return usagef(cmd, "--resume needs --follow; to finish another import, use --skip-existing or --replace")
	case f.source.Master == "" && f.source.SentinelUser+f.source.SentinelPasswordFile != "":
		return usagef(cmd, "the --from-sentinel-* flags need --from-master")
	case f.source.Addr == "":
		return oneRDBFile(cmd, args)
	case len(args) > 0:
		return usagef(cmd, "give either a file or --from")
	case f.follow && f.dryRun:
		return usagef(cmd, "give either --follow or --dry-run")
	case f.follow && f.SkipExisting:
		return usagef(cmd, "--follow makes both sides equal, so it cannot be used with --skip-existing")
	}
	return nil
}

func (f *importFlags) importFrom(cmd *cobra.Command) error {
	out := newFollowOutput(cmd.OutOrStdout(), cmd.ErrOrStderr(), f.follow, f.cluster.JSON)
	f.source.Timeout = f.cluster.Timeout
	cfg := follow.Config{Source: f.source, Target: f.cluster.Dial, Options: f.Options, Status: out.status, Notice: out.notice}
	if !f.follow {
		report, err := follow.Copy(cmd.Context(), cfg, f.dryRun)
		out.progress.Clear()
		if report == nil {
			report = &migrate.Report{}
		}
		return f.printReport(cmd.OutOrStdout(), report, out.written, out.explain(err))
	}
	journal, err := f.journalPath()
	if err != nil {
		return out.result(nil, err)
	}
	ctx, abort := context.WithCancelCause(context.WithoutCancel(cmd.Context()))
	control := &cutOverControl{notice: out.notice, abort: abort}
	out.trigger = "send SIGINT or SIGTERM"
	var keyboard io.Reader
	if in := cmd.InOrStdin(); isForegroundTerminal(in) {
		out.trigger, keyboard = "press Enter", in
	}
	wait := control.watch(ctx, cmd.Context().Done(), keyboard)
	cfg.CutOver, cfg.Journal, cfg.Resume = &control.requested, journal, f.resume
	v, err := follow.Follow(ctx, cfg)
	abort(nil)
	wait()
	if err == nil && !v.Equal {
		err = fmt.Errorf("verification failed: coordd differs from the source (differences: %d)", v.Differences)
	}
	return out.result(v, out.explain(err))
}

// journalPath names the file that lists the keys of an import between these two servers.
func (f *importFlags) journalPath() (string, error) {
	from, err := f.source.Addrs()
	if err != nil {
		return "", fmt.Errorf("source: %w", err)
	}
	to, err := f.cluster.Addrs()
	if err != nil {
		return "", fmt.Errorf("target: %w", err)
	}
	dir := os.Getenv("XDG_STATE_HOME")
	if dir == "" {
		dir = filepath.Join("/", os.Getenv("HOME"), ".local", "state")
	}
	id := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", from, f.source.Master, to))
	return filepath.Join(dir, "coordd", fmt.Sprintf("import-%x", id[:8])), nil
}
