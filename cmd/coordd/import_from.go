package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"

	"coordd/cmd/coordd/internal/follow"
	"coordd/cmd/coordd/internal/migrate"
)

const importFromHelp = `

--from copies a running server instead, by connecting as its replica. With --follow,
later writes are copied too. To cut over, stop the writers, then press Enter or send
SIGINT or SIGTERM: the import catches up, compares both sides, and exits with status 0
only if they are equal. A second signal aborts.`

// repeatedSignalWindow merges the copies of one signal, which wrappers such as timeout
// and sudo send to both the process and its group.
const repeatedSignalWindow = 20 * time.Millisecond

func (f *importFlags) addSourceFlags(flags *pflag.FlagSet) {
	s := &f.source
	flags.StringVar(&s.Addr, "from", "", "copy the running server at `URL`: redis[s]://[USER:PASSWORD@]HOST:PORT")
	flags.BoolVar(&f.follow, "follow", false, "keep copying the source's writes until the cut-over")
	flags.StringVar(&s.Master, "from-master", "", "--from is a comma-separated list of Sentinels; copy their master `NAME`")
	flags.StringVar(&s.User, "from-user", "", "ACL user `NAME` at the source")
	flags.StringVar(&s.PasswordFile, "from-password-file", "", "read the source's password from `FILE`")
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
	// The first signal ends the command's context, but only begins the cut-over.
	cutOver, beginCutOver := context.WithCancel(cmd.Context())
	defer beginCutOver()
	ctx, stop := abortOnSignal(cutOver, func() {
		out.notice("cutting over: catching up, then comparing both sides; another signal aborts")
	})
	out.trigger = "send SIGINT or SIGTERM"
	if in := cmd.InOrStdin(); isForegroundTerminal(in) {
		out.trigger = "press Enter"
		go func() { // a read of standard input cannot be interrupted
			if _, err := bufio.NewReader(in).ReadString('\n'); err == nil {
				beginCutOver()
			}
		}()
	}
	cfg.CutOver = cutOver.Done()
	v, err := follow.Follow(ctx, cfg)
	stop()
	if err == nil {
		err = cutOverError(v)
	}
	return out.result(v, out.explain(err))
}

// abortOnSignal returns a context that is canceled by a signal after cutOver has ended.
func abortOnSignal(cutOver context.Context, announce func()) (ctx context.Context, stop func()) {
	ctx, abort := context.WithCancelCause(context.WithoutCancel(cutOver))
	var watcher sync.WaitGroup
	watcher.Go(func() {
		select {
		case <-ctx.Done():
			return
		case <-cutOver.Done():
		}
		time.Sleep(repeatedSignalWindow)
		signaled, release := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
		defer release()
		announce()
		<-signaled.Done()
		abort(errors.New("aborted: the copy is not verified"))
	})
	return ctx, func() {
		abort(nil)
		watcher.Wait()
	}
}

// isForegroundTerminal excludes a background job, which a read of the terminal would suspend.
func isForegroundTerminal(in io.Reader) bool {
	file, ok := in.(*os.File)
	if !ok {
		return false
	}
	group, err := unix.IoctlGetInt(int(file.Fd()), unix.TIOCGPGRP)
	return err == nil && group == syscall.Getpgrp()
}

func cutOverError(v *follow.Verification) error {
	switch {
	case v.SourceWrites > 0:
		return fmt.Errorf("the source is still being written (%d writes during the cut-over); stop its clients before cutting over", v.SourceWrites)
	case !v.Equal:
		return fmt.Errorf("verification failed: coordd differs from the source (differences: %d)", v.Differences)
	}
	return nil
}
