package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"coordd/bench/internal/launch"
)

// startEtcd starts an etcd cluster of n nodes with default settings. load is the
// program that will do its jobs.
func startEtcd(sys *system, dir, load string, n int) error {
	sys.name, sys.kind, sys.load = etcdThree, etcdKind, load
	addrs, err := launch.FreeAddrs(2 * n)
	if err != nil {
		return err
	}
	clients, peers := addrs[:n], addrs[n:]
	advertised, err := sys.advertise(peers)
	if err != nil {
		return err
	}
	var all []string
	for i, peer := range advertised {
		all = append(all, fmt.Sprintf("node-%d=http://%s", i+1, peer))
	}
	for i := range n {
		nodeDir, name := filepath.Join(dir, strconv.Itoa(i)), fmt.Sprintf("node-%d", i+1)
		client, peer := "http://"+clients[i], "http://"+peers[i]
		node, err := start(fmt.Sprintf("%s: node %d", sys.name, i+1), clients[i], nodeDir, "etcd",
			"--name", name, "--data-dir", filepath.Join(nodeDir, "data"), "--log-level", "error",
			"--listen-client-urls", client, "--advertise-client-urls", client,
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", "http://"+advertised[i],
			"--initial-cluster", strings.Join(all, ","), "--initial-cluster-state", "new")
		if err != nil {
			return err
		}
		sys.nodes = append(sys.nodes, node)
	}
	return nil
}

// etcdHealthy asks a node whether it serves. It does so by a read that a
// majority confirms.
func etcdHealthy(ctx context.Context, addr string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/health", nil)
	if err != nil {
		return err
	}
	answer, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return errors.New("not healthy: " + answer.Status)
	}
	return nil
}

// etcdCall posts a request to a node's JSON gateway and decodes the reply.
func etcdCall(ctx context.Context, addr, path, body string, reply any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	answer, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return errors.New(path + ": " + answer.Status)
	}
	return json.NewDecoder(answer.Body).Decode(reply)
}

// etcdLeader returns the index of the node that leads.
func (s *system) etcdLeader(ctx context.Context) (int, error) {
	for i, node := range s.nodes {
		var status struct {
			Leader string
			Header struct {
				MemberID string `json:"member_id"`
			}
		}
		if err := etcdCall(ctx, node.addr, "/v3/maintenance/status", "{}", &status); err != nil {
			return 0, err
		}
		if status.Leader == status.Header.MemberID {
			return i, nil
		}
	}
	return 0, errors.New("etcd has no leader")
}

const etcdRetry = 50 * time.Millisecond

// etcdPut repeats a write until it is acknowledged.
func etcdPut(ctx context.Context, addr string) error {
	for ctx.Err() == nil {
		attempt, cancel := context.WithTimeout(ctx, etcdRetry)
		err := etcdCall(attempt, addr, "/v3/kv/put", `{"key": "aw==", "value": "dg=="}`, new(struct{}))
		if err != nil {
			<-attempt.Done()
		}
		if cancel(); err == nil {
			return nil
		}
	}
	return ctx.Err()
}

// etcdDriver runs one of the jobs of bench/etcd.
func etcdDriver(job string, clients int) driver {
	turn := func(ctx context.Context, to target, requests int, _ time.Duration) (sample, error) {
		return to.sys.runLoad(ctx, "-job", job, "-endpoints", to.sys.etcdEndpoints(), "-clients", strconv.Itoa(clients), "-requests", strconv.Itoa(requests))
	}
	return driver{first: 100, open: func(context.Context, target, programs) (turnFunc, error) { return turn, nil }}
}

func (s *system) etcdEndpoints() string {
	var endpoints []string
	for _, node := range s.nodes {
		endpoints = append(endpoints, "http://"+node.addr)
	}
	return strings.Join(endpoints, ",")
}

// runLoad runs bench/etcd and reads its result.
func (s *system) runLoad(ctx context.Context, args ...string) (sample, error) {
	out, err := exec.CommandContext(ctx, s.load, args...).Output()
	var exit *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return sample{}, errors.New("took too long")
	case errors.As(err, &exit):
		return sample{}, fmt.Errorf("bench/etcd: %s", lastLine(string(exit.Stderr)))
	case err != nil:
		return sample{}, err
	}
	return parseOutcome(out)
}

// parseOutcome reads what bench/etcd and bullmq.mjs print: times in nanoseconds.
func parseOutcome(out []byte) (sample, error) {
	var got struct {
		Elapsed time.Duration   `json:"elapsed"`
		Took    []time.Duration `json:"took"`
	}
	if err := json.Unmarshal(out, &got); err != nil {
		return sample{}, fmt.Errorf("the load's output: %w", err)
	}
	if got.Elapsed <= 0 || len(got.Took) == 0 {
		return sample{}, fmt.Errorf("the load's output has no times: %q", lastLine(string(out)))
	}
	return summarize([][]time.Duration{got.Took}, len(got.Took), got.Elapsed), nil
}
