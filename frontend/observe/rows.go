package observe

import (
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/resp"
)

// Groups returns the commands of this package.
func (r *Recorder) Groups() []core.Group {
	const (
		always = core.Loading | core.Stale
		log    = always | core.Admin
		hidden = log | core.NoScript
		varied = hidden | core.NonDeterministic
	)
	return []core.Group{{Name: "server", Specs: []core.Spec{
		{Name: "latency", Arity: -2, Since: "2.8.13", Summary: "Inspects command latency."},
		{Name: "latency|doctor", Arity: 2, Flags: varied, Since: "2.8.13", Summary: "Summarizes the recorded latency events and their likely causes.", Conn: r.latencyDoctor},
		{Name: "latency|help", Arity: 2, Flags: always, Since: "2.8.13", Summary: "Lists the subcommands.", Conn: r.help("latency")},
		{Name: "latency|histogram", Arity: -2, Flags: varied, Since: "7.0.0", Syntax: "[command [command ...]]", Summary: "Returns latency histograms of commands.", Conn: r.latencyHistogram},
		{Name: "latency|history", Arity: 3, Flags: varied, Since: "2.8.13", Syntax: "event", Summary: "Returns the recorded latency samples of an event.", Conn: r.latencyHistory},
		{Name: "latency|latest", Arity: 2, Flags: varied, Since: "2.8.13", Summary: "Returns the latest sample of every event.", Conn: r.latencyLatest},
		{Name: "latency|reset", Arity: -2, Flags: hidden, Since: "2.8.13", Syntax: "[event [event ...]]", Summary: "Deletes the samples of events.", Conn: r.latencyReset},
		{Name: "monitor", Arity: 1, Flags: hidden, Traits: trait.NeedsQuorum, Since: "1.0.0", Summary: "Streams every command that this node's clients send.", Conn: r.monitor},
		{Name: "slowlog", Arity: -2, Since: "2.2.12", Summary: "Inspects the slow log."},
		{Name: "slowlog|get", Arity: -2, Flags: log | core.NonDeterministic, Since: "2.2.12", Syntax: "[count]", Summary: "Returns the latest entries of the slow log.", Conn: r.slowGet},
		{Name: "slowlog|help", Arity: 2, Flags: always, Since: "6.2.0", Summary: "Lists the subcommands.", Conn: r.help("slowlog")},
		{Name: "slowlog|len", Arity: 2, Flags: log | core.NonDeterministic | core.AggSum, Since: "2.2.12", Summary: "Counts the entries of the slow log.", Conn: r.slowLen},
		{Name: "slowlog|reset", Arity: 2, Flags: log | core.AllSucceeded, Since: "2.2.12", Summary: "Clears the slow log.", Conn: r.slowReset},
	}}}
}

// help is the HELP of a container, made of its rows.
func (r *Recorder) help(container string) func(*core.Client, []string) resp.Reply {
	return func(*core.Client, []string) resp.Reply { return r.table().Help(container) }
}
