package session

import (
	"context"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/block"
	"coordd/resp"
)

// These stand in for the features of a rig's node, until a test replaces one.

type noEviction struct{}

func (noEviction) Stuck() bool  { return false }
func (noEviction) Behind() bool { return false }
func (noEviction) Throttle()    {}

func (noEviction) Annotate(_ *commands.Engine, _ int, _ bool, args []string) []string { return args }

type noSubscribers struct{}

func (noSubscribers) Defer(*core.Client)       {}
func (noSubscribers) Finish(*core.Client)      {}
func (noSubscribers) Flush()                   {}
func (noSubscribers) Sync(context.Context)     {}
func (noSubscribers) EventsEnabled() bool      { return false }
func (noSubscribers) Delivered()               {}
func (noSubscribers) Leave(*core.Client, bool) {}

func (noSubscribers) Ahead(*core.Client, int, string, *core.Spec, []string) []string {
	return nil
}

func (noSubscribers) LocalReply(*core.Spec, []string) resp.Reply { return resp.Array() }

func (noSubscribers) UnsubscribeAll(*core.Client) func(context.Context) {
	return func(context.Context) {}
}

type noTracking struct{}

func (noTracking) Reading(*core.Client, uint64, []string, bool) {}
func (noTracking) Scripting(*core.Client, uint64, bool)         {}
func (noTracking) ScriptRead(commands.ScriptReads)              {}
func (noTracking) Sent(*core.Client)                            {}
func (noTracking) Unsent(*core.Client)                          {}
func (noTracking) AwaitMoves()                                  {}
func (noTracking) Active() bool                                 { return false }
func (noTracking) AwaitSent()                                   {}
func (noTracking) Leave(*core.Client)                           {}

type noScripts struct{}

func (noScripts) ReadOnlyScript(*core.Spec, []string) bool { return false }

// testWaiters lets no command wait if wait is nil.
type testWaiters struct {
	wait func(block.Request) block.Outcome
}

func (w testWaiters) Blocks(_ *core.Spec, args []string) bool {
	return w.wait != nil && args[1] != "now"
}
func (w testWaiters) Wait(r block.Request) block.Outcome { return w.wait(r) }
func (testWaiters) Flush()                               {}
