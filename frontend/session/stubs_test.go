package session

import (
	"context"

	"coordd/commands"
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

func (noSubscribers) Defer(*commands.Client)       {}
func (noSubscribers) Finish(*commands.Client)      {}
func (noSubscribers) Flush()                       {}
func (noSubscribers) Sync(context.Context)         {}
func (noSubscribers) EventsEnabled() bool          { return false }
func (noSubscribers) Delivered()                   {}
func (noSubscribers) Leave(*commands.Client, bool) {}

func (noSubscribers) Ahead(*commands.Client, int, string, *commands.Spec, []string) []string {
	return nil
}

func (noSubscribers) LocalReply(*commands.Spec, []string) resp.Reply { return resp.Array() }

func (noSubscribers) UnsubscribeAll(*commands.Client) func(context.Context) {
	return func(context.Context) {}
}

type noTracking struct{}

func (noTracking) Reading(*commands.Client, uint64, []string, bool) {}
func (noTracking) Scripting(*commands.Client, uint64, bool)         {}
func (noTracking) ScriptRead(commands.ScriptReads)                  {}
func (noTracking) Sent(*commands.Client)                            {}
func (noTracking) Unsent(*commands.Client)                          {}
func (noTracking) AwaitMoves()                                      {}
func (noTracking) Active() bool                                     { return false }
func (noTracking) AwaitSent()                                       {}
func (noTracking) Leave(*commands.Client)                           {}

type noScripts struct{}

func (noScripts) ReadOnlyScript(*commands.Spec, []string) bool { return false }

// testWaiters lets no command wait if wait is nil.
type testWaiters struct {
	wait func(block.Request) block.Outcome
}

func (w testWaiters) Blocks(_ *commands.Spec, args []string) bool {
	return w.wait != nil && args[1] != "now"
}
func (w testWaiters) Wait(r block.Request) block.Outcome { return w.wait(r) }
func (testWaiters) Flush()                               {}
