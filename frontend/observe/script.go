package observe

import (
	"coordd/commands/core"
)

// Origin implements script.Observer. It is new in each process, so that replaying the log
// after a restart counts nothing.
func (r *Recorder) Origin() string { return r.origin }

// ScriptCalled implements script.Observer. The call's time is part of its script's.
func (r *Recorder) ScriptCalled(db int, spec *core.Spec, args []string, failed bool) {
	if s := r.statOf(spec); s != nil {
		s.calls.Add(1)
		if failed {
			s.failed.Add(1)
		}
	}
	if r.monitors.some.Load() {
		r.monitors.broadcast("lua", db, spec, args)
	}
}

// ScriptFailed implements script.Observer.
func (r *Recorder) ScriptFailed(code string) {
	r.scriptErrors.Add(1)
	r.Failed(code)
}

// ScriptErrors returns how often ScriptFailed was called. Reset does not change it.
func (r *Recorder) ScriptErrors() uint64 { return r.scriptErrors.Load() }
