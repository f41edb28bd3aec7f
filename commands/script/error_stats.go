package script

import (
	"coordd/commands"
	"coordd/commands/script/lua"
)

// callFailed notes the error of a call. It is counted once it cannot become the script's reply.
func (r *run) callFailed(err *lua.Table) {
	r.countLastError()
	r.lastError = err
}

// repliesWith notes that an error is in the reply, at a level of nesting.
func (r *run) repliesWith(err *lua.Table, level int) {
	switch {
	case level == 0 && err == r.lastError:
		r.lastError = nil
	case level > 0 && err.Get(countedField) == nil:
		r.countError(err)
	}
}

func (r *run) countLastError() {
	if r.lastError != nil {
		r.countError(r.lastError)
		r.lastError = nil
	}
}

func (r *run) countError(err *lua.Table) {
	if r.observed {
		r.Observer.ScriptFailed(commands.ErrorCode(errorText(err)))
	}
}

// countedField marks the error table of a failed call, as in Redis.
const countedField = "ignore_error_stats_update"
