package raftfsm

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"coordd/raftfsm/peer"
)

const (
	vigilQuiet = 2 * time.Second  // an ordinary start is over by then
	vigilPause = 10 * time.Second // between two lines at least
	vigilWarn  = 30 * time.Second // a longer wait is no longer a staggered start
)

// vigil decides when a node that waits for others says so: not at once, and again only
// when there is something new.
type vigil struct {
	next   time.Time
	said   string
	warnAt time.Time
}

func newVigil(now time.Time) vigil {
	return vigil{next: now.Add(vigilQuiet), warnAt: now.Add(vigilWarn)}
}

// report logs what the node waits for, as a warning once the wait is long.
func (v *vigil) report(log *slog.Logger, now time.Time, line string) {
	write := log.Info
	if now.After(v.warnAt) {
		write, line = log.Warn, "still "+line
	}
	if v.take(now, line) {
		write(line)
	}
}

// take tells whether to say a line now.
func (v *vigil) take(now time.Time, line string) bool {
	if now.Before(v.next) || line == v.said {
		return false
	}
	v.said, v.next = line, now.Add(vigilPause)
	return true
}

// waitsFor says what the node waits for, and what is in the way, by address.
func (n *Node) waitsFor(hellos map[string]hello, obstacles map[string]error) string {
	present := map[string]bool{n.id: true}
	for _, h := range hellos {
		present[h.ID] = true
	}
	line := "waiting for the others to bootstrap the cluster"
	if expected := n.cfg.BootstrapExpect; expected == 0 {
		line = "waiting for a cluster to join"
	} else if missing := expected - len(present); missing > 0 {
		line = fmt.Sprintf("waiting for %d more of %d nodes to bootstrap the cluster", missing, expected)
	}
	for _, h := range hellos {
		if h.Cluster != "" {
			line = "waiting for a cluster to join"
		}
	}
	return line + listObstacles(obstacles)
}

// listObstacles formats obstacles as the end of a log line.
func listObstacles(obstacles map[string]error) string {
	if len(obstacles) == 0 {
		return ""
	}
	var reasons []string
	for _, addr := range slices.Sorted(maps.Keys(obstacles)) {
		reasons = append(reasons, addr+": "+inShort(obstacles[addr]))
	}
	return " (" + strings.Join(reasons, "; ") + ")"
}

// inShort is why an address does not help, in the same words each time, and without the
// address.
func inShort(err error) string {
	var dial *net.OpError
	var slow net.Error
	switch {
	case errors.As(err, new(*net.DNSError)):
		return "the name does not resolve yet"
	case errors.Is(err, peer.ErrLost), errors.As(err, &slow) && slow.Timeout():
		return "no answer"
	case errors.As(err, &dial):
		return dial.Err.Error()
	}
	return err.Error()
}
