package cluster

import (
	"fmt"
	"strings"
	"testing"
)

// recordedProgram is a Program that keeps what Logf and Errorf report.
type recordedProgram struct {
	*Program
	output strings.Builder
}

func (p *recordedProgram) Logf(format string, args ...any)   { fmt.Fprintf(&p.output, format, args...) }
func (p *recordedProgram) Errorf(format string, args ...any) { p.Logf(format, args...) }

func TestConverseReportsAllOutput(t *testing.T) {
	for name, script := range map[string]string{
		"a long line":     "printf '%0100000d\\n' 0; echo last line >&2; exit 1",
		"a failed answer": "echo last line; echo @request; read answer",
	} {
		p := &recordedProgram{Program: NewProgram(name)}
		p.Run(func() {
			Converse(p, Spec{Name: "sh", Path: "sh", Args: []string{"-c", script}}, OpTimeout, func(string) string {
				p.Fatal("an intended failure")
				return ""
			})
		})
		if got := p.output.String(); !strings.Contains(got, "last line") {
			t.Errorf("after %s, the output is incomplete: %.200q", name, got)
		}
	}
}
