package failover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/redis/go-redis/v9"
)

var (
	errDown    = errorReply("CLUSTERDOWN no leader")
	errUnknown = errorReply("UNKNOWN outcome")
	errNoWrap  = errorReply("ERR ONCE cannot wrap 'publish'")
)

// play runs a pipeline. The commands get the errors in turn, and the last one from then on.
func play(t *testing.T, pipeline string, errs ...error) (sent []string, cmds []redis.Cmder, reconnected bool) {
	m := &Monitor{ctx: t.Context()}
	m.use("node", nil)
	first, s := m.current(), &Sender{monitor: m}
	s.sessions.put(&session{name: "s"})
	for name := range strings.FieldsSeq(pipeline) {
		cmds = append(cmds, redis.NewCmd(t.Context(), name))
	}
	s.ProcessPipelineHook(func(_ context.Context, batch []redis.Cmder) error {
		for _, cmd := range batch {
			cmd.SetErr(errs[min(len(sent), len(errs)-1)])
			sent = append(sent, strings.TrimSpace(fmt.Sprintln(cmd.Args()...)))
		}
		return firstErr(batch)
	})(t.Context(), cmds)
	return sent, cmds, first.ctx.Err() != nil
}

func TestRepeats(t *testing.T) {
	const incr = "ONCE s 1 0 incr"
	for name, c := range map[string]struct {
		pipeline string
		errs     []error
		sent     []string
		unknown  bool // of the first command
	}{
		"lost reply":          {"incr", []error{io.EOF, errDown, errUnknown, nil}, []string{incr, incr, incr, incr}, false},
		"recorded error":      {"incr", []error{io.EOF, errorReply("WRONGTYPE")}, []string{incr, incr}, false},
		"refused repeat":      {"incr", []error{io.EOF, errorReply("NOPERM")}, []string{incr, incr}, true},
		"read":                {"get", []error{io.EOF, nil}, []string{"get", "get"}, false},
		"read at a shutdown":  {"xread", []error{errorReply("UNBLOCKED force unblock"), nil}, []string{"xread", "xread"}, false},
		"not wrapped":         {"incr", []error{errNoWrap, nil}, []string{incr, "incr"}, false},
		"not wrapped, lost":   {"incr", []error{io.EOF, errNoWrap}, []string{incr, incr}, true},
		"script over groups":  {"eval", []error{errorReply("CROSSSLOT")}, []string{"ONCE s 1 0 eval"}, false},
		"overtaken":           {"incr set", []error{errUnknown, nil}, []string{incr, "ONCE s 2 0 set"}, true},
		"spanning goes first": {"flushall set", []error{errorReply("CROSSSLOT"), nil}, []string{"ONCE s 1 0 flushall", "flushall", "ONCE s 2 1 set"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sent, cmds, _ := play(t, c.pipeline, c.errs...)
				if err := cmds[0].Err(); !slices.Equal(sent, c.sent) || errors.Is(err, ErrUnknownOutcome) != c.unknown {
					t.Errorf("sent %q with error %v, want %q", sent, err, c.sent)
				}
			})
		})
	}
}

func TestLongOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for first, unknown := range map[error]bool{io.EOF: true, errDown: false} {
			_, cmds, _ := play(t, "incr", first, errDown)
			if err := cmds[0].Err(); !errors.Is(err, errDown) || errors.Is(err, ErrUnknownOutcome) != unknown {
				t.Errorf("after %v: %v", first, err)
			}
		}
	})
}

// On the same connection, a repeat would run without the WATCH that the first EXEC has ended.
func TestTransactionIsRepeatedOnAnotherConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent, _, reconnected := play(t, "multi incr exec", nil, nil, errUnknown, nil)
		if want := slices.Repeat([]string{"multi", "incr", "ONCE s 1 0 exec"}, 2); !slices.Equal(sent, want) || !reconnected {
			t.Errorf("sent %q, reconnected: %v", sent, reconnected)
		}
	})
}
