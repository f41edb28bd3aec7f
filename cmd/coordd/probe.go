package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"coordd/internal/wait"
	"coordd/resp"
)

// clusterWatch asks the nodes of a local cluster, over their client ports, how
// they are.
type clusterWatch struct {
	nodes    []localNode
	groups   int
	password string
	dial     func(ctx context.Context, addr string) (*resp.Client, error)
	lost     func(name string) bool // whether a node has ended, and is done without
}

const (
	probePause   = 50 * time.Millisecond // between two rounds of questions
	probeTimeout = 2 * time.Second       // for the answers of one node

	probePatience = probeTimeout / 4 // a node that takes longer does not answer
)

// awaitReady waits until every node that runs answers and knows a leader of every group.
// It returns what each node is then, in the order of nodes. When ctx ends first,
// the error says what was still missing.
func (w clusterWatch) awaitReady(ctx context.Context) ([]string, error) {
	var missing error
	for began := time.Now(); ; {
		asked := time.Now()
		roles, err := w.roles(ctx)
		if err == nil {
			return roles, nil
		}
		// A round that was cut short by the end of all tells nothing of the nodes.
		if end, _ := ctx.Deadline(); missing == nil || time.Now().Before(end) || time.Since(asked) > probePatience {
			missing = err
		}
		if !wait.Sleep(ctx, probePause) {
			return nil, fmt.Errorf("the cluster was not ready within %v: %w", time.Since(began).Round(time.Second), missing)
		}
	}
}

// errRefused is of a node that answers, but not who gives the password that it was
// started with: clients have changed its users since.
var errRefused = errors.New("the node rejected the password")

// roles asks every node once; a node that is not ready is an error.
func (w clusterWatch) roles(ctx context.Context) ([]string, error) {
	roles := make([]string, len(w.nodes))
	for i, n := range w.nodes {
		if w.lost(n.name) {
			roles[i] = roleEnded
			continue
		}
		info, err := w.ask(ctx, n.clientAddr)
		if errors.Is(err, errRefused) {
			roles[i] = "unknown"
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", n.name, err)
		}
		if roles[i], err = roleIn(info, w.groups); err != nil {
			return nil, fmt.Errorf("%s: %w", n.name, err)
		}
	}
	return roles, nil
}

// ask makes sure that a node plays a part in its cluster, as ROLE tells, and
// returns its raft section of INFO.
func (w clusterWatch) ask(ctx context.Context, addr string) (info string, err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	defer func() {
		if err != nil && ctx.Err() != nil {
			err = errors.New("does not answer")
		}
	}()
	client, err := w.dial(ctx, addr)
	if err != nil {
		return "", err
	}
	defer client.Close()
	giveUp := context.AfterFunc(ctx, func() { client.Close() }) // Do heeds no context
	defer giveUp()

	if w.password != "" {
		if r, err := client.Do("AUTH", w.password); err != nil { // whether it is right still, ROLE tells
			return "", answerError("AUTH", r, err)
		}
	}
	r, err := client.Do("ROLE")
	if err != nil || r.Kind != resp.ArrayKind || len(r.Elems) == 0 {
		return "", answerError("ROLE", r, err)
	}
	if role := r.Elems[0].Str; role != "master" && role != "slave" {
		return "", fmt.Errorf("unexpected role %q", role)
	}
	r, err = client.Do("INFO", "raft")
	if err != nil || r.Kind != resp.BulkKind && r.Kind != resp.VerbatimKind {
		return "", answerError("INFO raft", r, err)
	}
	return r.Str, nil
}

func answerError(command string, r resp.Reply, err error) error {
	if err != nil {
		return fmt.Errorf("%s: %w", command, err)
	}
	if r.IsError() && (strings.HasPrefix(r.Str, "NOAUTH ") || strings.HasPrefix(r.Str, "NOPERM ")) {
		return errRefused
	}
	return fmt.Errorf("%s: unexpected reply %q", command, r.Str)
}

// roleIn reads a node's part out of its INFO raft: "leader" or "follower" where
// there is one group of keys, else "leader of 1, 3". It is an error if a group
// is missing or without a leader.
func roleIn(info string, groups int) (string, error) {
	var leads []string
	known := 0
	for line := range strings.Lines(info) {
		if count, ok := strings.CutPrefix(strings.TrimSpace(line), "raft_groups:"); ok && count != "0" {
			groups, _ = strconv.Atoi(count) // the cluster may have been resharded
		}
		group, fields, ok := groupLine(strings.TrimSpace(line))
		if !ok {
			continue
		}
		if fields["leader_addr"] == "" {
			return "", fmt.Errorf("group %d has no leader yet", group)
		}
		if group >= 1 { // group 0 holds no keys, and leads nobody's table
			known++
			if fields["role"] == "leader" {
				leads = append(leads, strconv.Itoa(group))
			}
		}
	}
	switch {
	case known < groups:
		return "", fmt.Errorf("%d of %d groups have started", known, groups)
	case len(leads) == 0:
		return "follower", nil
	case groups == 1:
		return "leader", nil
	default:
		return "leader of " + strings.Join(leads, ", "), nil
	}
}

// groupLine reads raft_group_N:key=value,key=value.
func groupLine(line string) (group int, fields map[string]string, ok bool) {
	rest, ok := strings.CutPrefix(line, "raft_group_")
	if !ok {
		return 0, nil, false
	}
	number, list, ok := strings.Cut(rest, ":")
	group, err := strconv.Atoi(number)
	if !ok || err != nil {
		return 0, nil, false
	}
	fields = map[string]string{}
	for _, pair := range strings.Split(list, ",") {
		key, value, _ := strings.Cut(pair, "=")
		fields[key] = value
	}
	return group, fields, true
}
