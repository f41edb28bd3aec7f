package sim

import (
	"fmt"
	"log/slog"
	"strings"
	"time"
)

type logLine struct {
	machine *Machine // nil for a line of the test
	text    string
}

// Logf adds a line of the test to the nodes' logs.
func (c *Cluster) Logf(format string, args ...any) {
	c.addLine(nil, "== "+fmt.Sprintf(format, args...)+"\n")
}

func (c *Cluster) addLine(m *Machine, text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.log = append(c.log, logLine{m, fmt.Sprintf("%8.3f %s", time.Since(c.began).Seconds(), text)})
}

// Log returns the lines of all nodes and of Logf, in order.
func (c *Cluster) Log() string { return c.logOf(func(*Machine) bool { return true }) }

// History returns only the lines of Logf.
func (c *Cluster) History() string { return c.logOf(func(m *Machine) bool { return m == nil }) }

// Log implements cluster.Machine.
func (m *Machine) Log() string { return m.cluster.logOf(func(of *Machine) bool { return of == m }) }

func (c *Cluster) logOf(wanted func(*Machine) bool) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var text strings.Builder
	for _, line := range c.log {
		if wanted(line.machine) {
			text.WriteString(line.text)
		}
	}
	return text.String()
}

// Write takes one log record.
func (p *process) Write(line []byte) (int, error) {
	if !p.dead.Load() {
		p.machine.cluster.addLine(p.machine, p.machine.Name+": "+string(line))
	}
	return len(line), nil
}

func (p *process) logger() *slog.Logger {
	withoutTime := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}
	return slog.New(slog.NewTextHandler(p, &slog.HandlerOptions{ReplaceAttr: withoutTime}))
}
