package admin

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/internal/resputil"
	"coordd/resp"
)

// debug is one row, as in Redis: its words are no subcommands.
func (a *admin) debug() []core.Spec {
	return []core.Spec{
		{Name: "debug", Arity: -2, Flags: hidden, Traits: trait.NeedsQuorum, Since: "1.0.0", Syntax: "word [arg [arg ...]]", Summary: "Subcommands for testing clients, behind enable-debug-command.", Conn: a.debugCommand},
	}
}

// debugWords are those that suites of client libraries use. Those that set up
// the insides of Redis are accepted and do nothing.
var debugWords = [...]debugWord{
	{"CHANGE-REPL-ID", 0, "", "Has no effect; there is no replication ID to change.", debugNothing},
	{"ERROR", 1, "<text>", "Returns the text as an error.", debugError},
	{fastForwardName, 1, "<milliseconds>", "Advances the clocks of an ephemeral cluster, and expires what is due.", (*admin).debugFastForward},
	{"LOADAOF", 0, "", "Has no effect; all acknowledged writes are in the log.", debugNothing},
	{"LOG", 1, "<text>", "Accepted.", debugNothing},
	{"OBJECT", 1, "<key>", "Describes how the value of a key is stored.", (*admin).debugObject},
	{"PROTOCOL", 1, "<type>", "Returns a sample value of a RESP type.", debugProtocol},
	{"QUICKLIST-PACKED-THRESHOLD", 1, "<size>", "Accepted.", debugNothing},
	{"RELOAD", -1, "[option ...]", "Takes a snapshot as SAVE does; nothing needs to be read back.", (*admin).debugReload},
	{"SET-ACTIVE-EXPIRE", 1, "<0|1>", "Has no effect; keys always expire by log time.", debugNothing},
	{"SET-DISABLE-DENY-SCRIPTS", 1, "<0|1>", "Accepted.", debugNothing},
	{"SLEEP", 1, "<seconds>", "Blocks this connection for up to a minute.", debugSleep},
}

// debugWord is a word of DEBUG.
type debugWord struct {
	name  string
	args  int // how many follow the word; -n means n-1 at least
	usage string
	does  string
	run   func(a *admin, c *core.Client, args []string) resp.Reply // args follow the word
}

func (a *admin) debugCommand(c *core.Client, args []string) resp.Reply {
	if !a.mayDebug(c) && !strings.EqualFold(args[1], fastForwardName) {
		return errDebugDenied
	}
	if strings.EqualFold(args[1], "HELP") && len(args) == 2 {
		return debugHelp()
	}
	for _, w := range debugWords {
		rest := args[2:]
		if strings.EqualFold(args[1], w.name) && (len(rest) == w.args || w.args < 0 && len(rest) >= -w.args-1) {
			return w.run(a, c, rest)
		}
	}
	return resp.Error("ERR unknown subcommand or wrong number of arguments for '" + resputil.OneLine(args[1]) + "'. Try DEBUG HELP.")
}

// mayDebug goes by enable-debug-command.
func (a *admin) mayDebug(c *core.Client) bool {
	switch a.DebugCommand() {
	case "yes":
		return true
	case "local":
		addr, err := netip.ParseAddrPort(c.Addr())
		return err == nil && addr.Addr().Unmap().IsLoopback() || strings.HasPrefix(c.Addr(), "/") // a Unix socket
	}
	return false
}

func debugHelp() resp.Reply {
	lines := []resp.Reply{resp.Simple("DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:")}
	for _, w := range debugWords {
		lines = append(lines, resp.Simple(strings.TrimSpace(w.name+" "+w.usage)), resp.Simple("    "+w.does))
	}
	return resp.Array(lines...)
}

func debugNothing(*admin, *core.Client, []string) resp.Reply { return resp.OK }

func debugError(_ *admin, _ *core.Client, args []string) resp.Reply { return resp.Error(args[0]) }

func (a *admin) debugReload(c *core.Client, args []string) resp.Reply { return a.save(c, args) }

const fastForwardName = "FAST-FORWARD"

func (a *admin) debugFastForward(_ *core.Client, args []string) resp.Reply {
	if a.FastForward == nil {
		return resp.Error("ERR DEBUG FAST-FORWARD is only for tests: start the node with --ephemeral yes")
	}
	ms, ok := core.ParseInt(args[0])
	if !ok || ms < 0 {
		return resp.Error("ERR milliseconds must be a non-negative integer")
	}
	if err := a.FastForward(ms); err != nil {
		return resp.Error("ERR DEBUG FAST-FORWARD: " + err.Error())
	}
	return resp.OK
}

// debugObject tells what there is to tell in the line that clients parse.
func (a *admin) debugObject(c *core.Client, args []string) resp.Reply {
	encoding := a.Read(c.State().DB, []string{"OBJECT", "ENCODING", args[0]})
	switch {
	case encoding.IsError():
		return encoding
	case encoding.Kind != resp.BulkKind:
		return errNoSuchKey
	}
	const lruClockMask = 1<<24 - 1 // Redis keeps 24 bits of Unix seconds

	idle := a.Read(c.State().DB, []string{"OBJECT", "IDLETIME", args[0]}).Int // 0 under an LFU policy
	return resp.Simple(fmt.Sprintf("Value at:0x0 refcount:1 encoding:%s serializedlength:1 lru:%d lru_seconds_idle:%d",
		encoding.Str, (a.Now().Unix()-idle)&lruClockMask, idle))
}

// longestSleep bounds what DEBUG SLEEP can hold up the end of the node.
const longestSleep = time.Minute

func debugSleep(_ *admin, _ *core.Client, args []string) resp.Reply {
	seconds, _ := strconv.ParseFloat(args[0], 64) // what is no number is 0, as in Redis
	time.Sleep(time.Duration(max(0, min(seconds, longestSleep.Seconds())) * float64(time.Second)))
	return resp.OK
}

// debugValues are a value of each type of the protocol.
var debugValues = map[string]resp.Reply{
	"string":   resp.Bulk("Hello World"),
	"integer":  resp.Int(12345),
	"double":   resp.Double(3.141),
	"bignum":   {Kind: resp.BigNumberKind, Str: "1234567999999999999999999999999999999"},
	"null":     resp.Null,
	"array":    resp.Array(resp.Int(0), resp.Int(1), resp.Int(2)),
	"set":      resp.Set(resp.Int(0), resp.Int(1), resp.Int(2)),
	"map":      resp.Map(resp.Int(0), resp.Bool(false), resp.Int(1), resp.Bool(true), resp.Int(2), resp.Bool(false)),
	"verbatim": resp.Verbatim("This is a verbatim\nstring"),
	"true":     resp.Bool(true),
	"false":    resp.Bool(false),
}

func debugProtocol(_ *admin, _ *core.Client, args []string) resp.Reply {
	if value, ok := debugValues[strings.ToLower(args[0])]; ok {
		return value
	}
	return errDebugType
}
