package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"time"
)

// bullMQ adds and processes jobs. One Node.js process serves all turns, so that its code is warm.
var bullMQ = driver{first: 500, open: openBullMQ}

func openBullMQ(ctx context.Context, to target, have programs) (turnFunc, error) {
	host, port, err := net.SplitHostPort(to.addr)
	if err != nil {
		return nil, err
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "node", have.bullMQ, host, port, strconv.Itoa(clients))
	cmd.Stderr = &stderr
	stdin, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	wait := sync.OnceValue(cmd.Wait)
	context.AfterFunc(ctx, func() { _ = wait() })
	lines := bufio.NewReader(stdout)
	return func(ctx context.Context, _ target, jobs int, _ time.Duration) (sample, error) {
		defer context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })()
		_, _ = fmt.Fprintln(stdin, jobs) // a failed write shows as a missing line
		line, err := lines.ReadBytes('\n')
		switch {
		case ctx.Err() != nil:
			return sample{}, errors.New("took too long")
		case err != nil:
			err = wait()
			return sample{}, fmt.Errorf("bullmq.mjs: %v: %s", err, bytes.TrimSpace(stderr.Bytes()))
		}
		return parseOutcome(line)
	}, nil
}

// findBullMQ returns the path of the load's script. It uses the installation of the client tests.
func findBullMQ(root string) (string, error) {
	if _, err := exec.LookPath("node"); err != nil {
		return "", errors.New("the BullMQ row needs Node.js; -run selects other rows")
	}
	clientTests := filepath.Join(root, "integration", "clients", "node")
	if _, err := os.Stat(filepath.Join(clientTests, "node_modules", "bullmq")); err != nil {
		return "", fmt.Errorf("BullMQ is not installed: run npm ci in %s", clientTests)
	}
	return filepath.Join(root, "bench", "bullmq.mjs"), nil
}
