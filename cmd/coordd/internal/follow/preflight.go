package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"coordd/cmd/coordd/internal/migrate"
	"coordd/cmd/coordd/internal/remote"
)

// discover returns the shards of the source, or nil if it is not a Redis Cluster.
func (im *importer) discover(ctx context.Context) (*topology, error) {
	target, err := im.cfg.Target(ctx)
	if err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	defer target.Close()
	source, err := im.cfg.Source.dial(ctx)
	if err != nil {
		return nil, sourceError(err)
	}
	defer source.Close()
	switch {
	case source.Info["coordd_version"] != "":
		return nil, errors.New("source: it is a coordd node; use coordd export or coordd backup")
	case cmp.Or(source.Info["redis_mode"], source.Info["server_mode"]) == "sentinel":
		return nil, errors.New("source: it is a Sentinel; name the master with --from-master")
	case isCluster(source):
		t, err := readTopology(im.cfg.Source, source)
		return t, sourceError(err)
	case migrate.ReportsCluster(target):
		im.display.notice("the source is not a Redis Cluster: " + migrate.StandaloneAdvice)
	}
	return nil, nil
}

// sourceError points to the source's flags, where err would suggest the target's.
func sourceError(err error) error {
	if err == nil {
		return nil
	}
	if remote.Code(err) == "NOAUTH" {
		return fmt.Errorf("source: %w; give it in the URL or with --from-password-file", err)
	}
	if text := err.Error(); strings.Contains(text, "--") && strings.Contains(strings.ToUpper(text), "TLS") {
		return fmt.Errorf("source: %w; for the source, use rediss:// and the --from-* flags", err)
	}
	return fmt.Errorf("source: %w", err)
}

// preflight checks both servers and the permissions on them before the source forks.
func (f *follower) preflight(ctx context.Context) error {
	if err := f.checkSlots(ctx); err != nil || f.link.once {
		return sourceError(err)
	}
	if err := f.checkTarget(ctx); err != nil {
		return fmt.Errorf("target: %w", err)
	}
	probe := []key{{0, f.layout.guards[1]}}
	for i := 0; !f.covers(probe[0]); i++ {
		probe[0].name = f.layout.guards[1] + strconv.Itoa(i)
	}
	if err := f.checkSource(ctx, probe[0].name); err != nil {
		return sourceError(err)
	}
	began := time.Now()
	source, err := f.sampleSource(ctx, probe)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	_, now, err := f.dumpTarget(ctx, probe)
	if skew := time.Duration(now-source[0].now) * time.Millisecond; err == nil && skew.Abs() > time.Since(began)+time.Second {
		f.monitor.notice("the clocks of coordd and the source differ by %v, and so will TTLs", skew.Abs().Round(time.Second))
	}
	return err
}

func (f *follower) checkTarget(ctx context.Context) (err error) {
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

// checkSource reads the absent key probe.
func (f *follower) checkSource(ctx context.Context, probe string) error {
	_, err := f.source.do(ctx, "INFO", "keyspace")
	if err != nil {
		return err
	}
	f.ttlCommand = "PEXPIRETIME"
	if _, err := f.source.do(ctx, "PEXPIRETIME", probe); err != nil {
		f.ttlCommand = "PTTL" // before Redis 7
	}
	if _, err = f.source.do(ctx, "SCAN", "0"); err == nil {
		_, err = listLibraries(ctx, &f.source)
	}
	return err
}
