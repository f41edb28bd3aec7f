package session

import (
	"errors"
	"slices"
	"strings"

	"coordd/commands"
	"coordd/internal/runaway"
)

const (
	scriptKilled = "ERR Script killed by user with SCRIPT KILL or FUNCTION KILL before it started; nothing was changed"
	scriptsBusy  = "BUSY the script was held back behind others that exceeded script-max-steps or script-max-memory; nothing was changed"
)

// scriptRequest is a chunk's scripts while they wait or run. The zero value has none.
type scriptRequest struct{ *runaway.Request }

// scriptName is the text, digest or function of a call's script. A transaction's scripts share
// their limit, so they are named together, and one that others use too is not blamed.
func (c call) scriptName() string {
	names := make([]string, 0, 1)
	for rest, next := c.args, c.script; next > 0; next = commands.ScriptPosition(c.spec, rest) {
		rest = rest[next:]
		names = append(names, rest[0])
	}
	return strings.Join(names, "\n")
}

// admitScripts returns those of calls that may run now: up to the first script that is held
// back, or that one alone once it is its turn. If there are none, it has answered.
func (s *Session) admitScripts(sh *share, calls []call) ([]call, scriptRequest) {
	if sh.scripts == 0 {
		return calls, scriptRequest{}
	}
	guard, waiting := s.cfg.Runaways, 0
	for _, c := range sh.rest() {
		if c.script > 0 {
			waiting++
		}
	}
	request := scriptRequest{guard.Begin(&s.runaway, waiting, sh.calls[len(sh.calls)-1].number)}
	held := slices.IndexFunc(calls, func(c call) bool { return c.script > 0 && guard.Holds(&s.runaway, c.scriptName()) })
	switch {
	case held < 0:
		return calls, request
	case held > 0:
		return calls[:held], request
	}
	s.shareQueued() // other connections must not wait for this one
	c := calls[0]
	switch err := request.AwaitTurn(s.contextOf(sh), c.scriptName(), c.number); {
	case err == nil:
		return calls[:1], request
	case errors.Is(err, runaway.ErrKilled):
		sh.refuseNext(scriptKilled)
	default:
		sh.refuseNext(scriptsBusy)
	}
	request.End()
	return nil, scriptRequest{}
}

// end reports how the scripts of a share's chunk have ended.
func (r scriptRequest) end(sh *share) {
	if r.Request == nil {
		return
	}
	defer r.End()
	for i, c := range sh.calls[sh.from:][:len(sh.replies)+len(sh.views)] {
		switch {
		case c.script == 0:
		case sh.writes && commands.ExceededScriptLimitWire(sh.replies[i]), !sh.writes && commands.ExceededScriptLimit(sh.views[i]):
			r.Failed(c.scriptName())
		default:
			r.Succeeded(c.scriptName())
		}
	}
}
