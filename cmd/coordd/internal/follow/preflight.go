package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"coordd/cmd/coordd/internal/remote"
)

// preflight checks both servers and the permissions on them before the source forks.
func (f *follower) preflight(ctx context.Context) error {
	if err := f.checkTarget(ctx); err != nil {
		return fmt.Errorf("target: %w", err)
	}
	if err := f.checkSource(ctx); err != nil {
		if remote.Code(err) == "NOAUTH" {
			return fmt.Errorf("source: %w; give it in the URL or with --from-password-file", err)
		}
		if text := err.Error(); strings.Contains(text, "--") && strings.Contains(strings.ToUpper(text), "TLS") {
			return fmt.Errorf("source: %w; for the source, use rediss:// and the --from-* flags", err)
		}
		return fmt.Errorf("source: %w", err)
	}
	if f.link.once {
		return nil
	}
	probe := []key{{0, f.layout.guards[1]}}
	began := time.Now()
	source, err := f.sampleSource(ctx, probe)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	_, now, err := f.dumpTarget(ctx, probe)
	if skew := time.Duration(now-source.now) * time.Millisecond; err == nil && skew.Abs() > time.Since(began)+time.Second {
		f.monitor.notice("the clocks of coordd and the source differ by %v, and so will TTLs", skew.Abs().Round(time.Second))
	}
	return err
}

func (f *follower) checkTarget(ctx context.Context) (err error) {
	if f.link.once {
		_, err = f.target.pipeline(ctx, nil)
		return err
	}
	if f.layout, err = readLayout(ctx, &f.target); err != nil {
		return err
	}
	for group, guard := range f.layout.guards {
		f.writers[group] = f.newWriter(guard)
		var req request
		req.add(0, "DUMP", guard)
		if _, err := f.transact(ctx, group, &req); err != nil && !errors.Is(err, errUncertain) {
			return err
		}
	}
	_, err = f.target.all(ctx, []string{"SCAN", "0"}, []string{"FUNCTION", "LIST"})
	return err
}

func (f *follower) checkSource(ctx context.Context) error {
	r, err := f.source.do(ctx, "INFO")
	if reply, ok := errors.AsType[replyError](err); ok && f.link.once && strings.HasPrefix(reply.text, "NOPERM") {
		return nil // a replica's permissions are enough for one copy
	}
	if err != nil {
		return err
	}
	info := remote.ParseInfo(r.Str)
	switch mode := cmp.Or(info["redis_mode"], info["server_mode"]); {
	case mode == "sentinel":
		return errors.New("it is a Sentinel; name the master with --from-master")
	case info["coordd_version"] != "":
		return errors.New("it is a coordd node; use coordd export or coordd backup")
	case f.link.once:
		return nil
	case mode == "cluster":
		return errors.New("--follow does not support Redis Cluster; stop writes and import each master without it")
	}
	f.ttlCommand = "PEXPIRETIME"
	if _, err := f.source.do(ctx, "PEXPIRETIME", ""); err != nil {
		f.ttlCommand = "PTTL" // before Redis 7
	}
	if _, err = f.source.do(ctx, "SCAN", "0"); err == nil {
		_, err = listLibraries(ctx, &f.source)
	}
	return err
}
