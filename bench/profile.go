package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"coordd/bench/internal/launch"
)

// profileSeconds is how long each load is profiled.
const profileSeconds = 4

// profile writes a CPU profile for the compiler's profile-guided optimization. It has the loads of the
// summary on a single node; what replication adds is mostly spent in the kernel.
func profile(ctx context.Context, cfg config, root, dir, binary string) error {
	rows, have := primaryRows(), programs{coordd: binary}
	if err := have.provide(ctx, rows, root, dir); err != nil {
		return err
	}
	merge := []string{"tool", "pprof", "-proto", "-output", cfg.profile}
	for i, r := range rows {
		part := filepath.Join(dir, strconv.Itoa(i))
		if err := profileLoad(ctx, cfg, r.contenders[0].driver, part, have); err != nil {
			return fmt.Errorf("%s: %w", r.name, err)
		}
		merge = append(merge, part+".pprof")
	}
	if out, err := exec.CommandContext(ctx, "go", merge...).CombinedOutput(); err != nil {
		return fmt.Errorf("go tool pprof: %w\n%s", err, out)
	}
	return nil
}

// profileLoad runs a node in dir, and writes its profile to dir.pprof.
func profileLoad(ctx context.Context, cfg config, d driver, dir string, have programs) error {
	ctx, cancel := context.WithCancel(ctx) // ends the load generator
	defer cancel()
	addrs, err := launch.FreeAddrs(1)
	if err != nil {
		return err
	}
	node := oneCoordd
	node.settings = []string{"--http-addr", addrs[0], "--pprof", "yes"}
	r := &runner{contender: contender{node, d}, sys: &system{}, timeout: cfg.timeout}
	defer r.sys.kill()
	if err := r.start(ctx, dir, have, cfg.turn); err != nil {
		return err
	}
	var both errgroup.Group
	both.Go(func() error {
		return download(fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", addrs[0], profileSeconds), dir+".pprof", cfg.timeout)
	})
	both.Go(func() error {
		_, err := r.turn(ctx, profileSeconds*time.Second)
		return err
	})
	return both.Wait()
}

func download(url, file string, timeout time.Duration) error {
	response, err := (&http.Client{Timeout: timeout}).Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s: %s", url, response.Status, body)
	}
	return os.WriteFile(file, body, 0o644)
}
