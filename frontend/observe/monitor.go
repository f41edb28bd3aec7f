package observe

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands/core"
	"coordd/resp"
)

// monitors are the connections that are shown every command.
type monitors struct {
	some atomic.Bool // there may be one: so much is looked at for every command
	show func(c *core.Client, db int, spec *core.Spec, args []string)
	now  func() time.Time

	mu   sync.Mutex // guards list
	list []*core.Client
}

// Monitor implements session.Recorder.
func (r *Recorder) Monitor() func(c *core.Client, db int, spec *core.Spec, args []string) {
	if !r.monitors.some.Load() {
		return nil
	}
	return r.monitors.show
}

func (r *Recorder) monitor(c *core.Client, _ []string) resp.Reply {
	m := &r.monitors
	c.Hold() // what is shown must not overtake the reply
	c.Change(func(s *core.ClientState) { s.Monitoring = true })
	m.mu.Lock()
	defer m.mu.Unlock()
	if !slices.Contains(m.list, c) {
		m.list = append(m.list, c)
	}
	m.some.Store(true)
	return resp.OK
}

func (m *monitors) tell(c *core.Client, db int, spec *core.Spec, args []string) {
	m.broadcast(c.Addr(), db, spec, args)
}

// broadcast shows a command to all who monitor. Words of operators are not shown, as
// in Redis: they may hold secrets.
func (m *monitors) broadcast(source string, db int, spec *core.Spec, args []string) {
	if spec.Flags&core.Admin != 0 {
		return
	}
	line := resp.Simple(monitorLine(m.now(), source, db, redacted(spec, args))).Append(nil, resp.RESP2) // the same in RESP3
	for _, to := range m.present() {
		to.PushInOrder("", line)
	}
}

// present drops those that have gone, or said RESET.
func (m *monitors) present() []*core.Client {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.list = slices.DeleteFunc(m.list, func(c *core.Client) bool { return c.Ended() || !c.State().Monitoring })
	m.some.Store(len(m.list) > 0)
	return slices.Clone(m.list)
}

// maxMonitorLine is where a command is cut off, in bytes. Escapes can make it four times as long.
const maxMonitorLine = 1 << 20

func monitorLine(now time.Time, source string, db int, args []string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d.%06d [%d %s]", now.Unix(), now.Nanosecond()/1000, db, source)
	for _, arg := range args {
		if b.Len()+len(arg) > maxMonitorLine {
			return b.String() + " " + quoted(arg[:max(0, maxMonitorLine-b.Len())]) + " (truncated)"
		}
		b.WriteString(" " + quoted(arg))
	}
	return b.String()
}

// quoted writes a text as Redis does: in double quotes, and what is not
// printable ASCII escaped.
func quoted(text string) string {
	const short = "\n\r\t\a\b\"\\"
	b := []byte{'"'}
	for i := range len(text) {
		switch c := text[i]; {
		case strings.IndexByte(short, c) >= 0:
			b = append(b, '\\', `nrtab"\`[strings.IndexByte(short, c)])
		case c < ' ' || c > '~':
			b = append(b, '\\', 'x', hexDigits[c>>4], hexDigits[c&15])
		default:
			b = append(b, c)
		}
	}
	return string(append(b, '"'))
}

const hexDigits = "0123456789abcdef"

// secrets are the settings whose values nobody is shown.
var secrets = map[string]bool{
	"requirepass": true, "masterauth": true, "masteruser": true, "cluster-secret": true,
	"tls-key-file-pass": true, "tls-client-key-file-pass": true,
	"auth-pass": true, "auth-user": true, // of SENTINEL SET
	"sentinel-pass": true, "sentinel-user": true, // of SENTINEL CONFIG SET
}

// redacted takes the secrets out of a command.
func redacted(spec *core.Spec, args []string) []string {
	from := len(args)
	switch spec.Name {
	case "auth":
		from = 1
	case "acl|setuser", "acl|deluser", "acl|getuser":
		from = 2
	case "hello":
		return redactedLogins(args)
	case "config|set":
		return redactedPairs(args, 2)
	case "sentinel|set", "sentinel|config":
		return redactedPairs(args, 3)
	}
	if from >= len(args) {
		return args
	}
	args = slices.Clone(args)
	for i := from; i < len(args); i++ {
		args[i] = "(redacted)"
	}
	return args
}

// redactedLogins hides what follows each AUTH, also one that is a name: HELLO may be
// wrong, and a secret in it all the same.
func redactedLogins(args []string) []string {
	shown := slices.Clone(args)
	for i := range args {
		if strings.EqualFold(args[i], "auth") {
			for j := i + 1; j < min(i+3, len(args)); j++ {
				shown[j] = "(redacted)"
			}
		}
	}
	return shown
}

// redactedPairs hides the values of secrets among names and values from an index on.
func redactedPairs(args []string, from int) []string {
	args = slices.Clone(args)
	for i := from; i+1 < len(args); i++ { // each, for one that was left out would move all that follow
		if secrets[strings.ToLower(args[i])] {
			args[i+1] = "(redacted)"
		}
	}
	return args
}
