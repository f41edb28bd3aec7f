package migrate

import (
	"cmp"
	"fmt"
	"strconv"
	"sync"
	"time"

	"coordd/cmd/coordd/internal/remote"
	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	"coordd/internal/features"
	"coordd/internal/rdb"
	"coordd/internal/resputil"
	"coordd/resp"
)

// Capacity is what a cluster can load. What the cluster does not report is assumed to be no obstacle.
type Capacity struct {
	feature int // the feature version
	budget  int // request-max-memory
	steps   int // request-max-steps
	free    int // bytes below maxmemory; negative without a limit
}

// ParseCapacity reads the server and memory sections of INFO.
func ParseCapacity(info map[string]string) Capacity {
	number := func(field string) int {
		n, _ := strconv.Atoi(info[field])
		return n
	}
	c := Capacity{
		feature: features.Latest,
		budget:  cmp.Or(number("request_max_memory"), core.MaxBudget),
		steps:   cmp.Or(number("request_max_steps"), core.DefaultMaxSteps),
		free:    -1,
	}
	if version := number("feature_version"); version > 0 {
		c.feature = min(c.feature, version)
	}
	if limit := number("maxmemory"); limit > 0 {
		c.free = max(0, limit-number("used_memory"))
	}
	return c
}

// pieceBytes returns the size of a batch, and of the largest value that is sent in one command.
// A piece of the shortest elements stays within the limits of a request.
func (c Capacity) pieceBytes() int {
	const memoryPerByte, stepsPerByte = 8, 100
	return min(maxPieceBytes, c.budget/memoryPerByte, c.steps/stepsPerByte)
}

// fitsWhole reports whether one RESTORE can write a value. Under low limits that depends on its content.
func (c Capacity) fitsWhole(v *rdb.Value, size valueSize) bool {
	if size.total <= c.pieceBytes() || size.total > maxPieceBytes {
		return size.total <= c.pieceBytes()
	}
	payload := string(rdb.Append(nil, v))
	return len(payload) < c.budget/2 && c.try([]string{"RESTORE", "key", "0", payload}) == ""
}

// try returns the error of a write in a transaction of an empty cluster, or "".
func (c Capacity) try(args []string) string {
	transaction := commands.Transaction{Calls: []commands.Call{{Args: args}}}
	reply := c.newTrial().apply(transaction.Encode(false)...)
	if len(reply.Elems) > 0 {
		reply = reply.Elems[0]
	}
	if reply.IsError() {
		return reply.Str
	}
	return ""
}

// TryLibrary predicts FUNCTION LOAD in a cluster that has no libraries. It returns the names of
// the library's functions, or why it cannot be loaded.
func (c Capacity) TryLibrary(source string) (functions []string, refusal string) {
	switch {
	case len(source) > maxElementBytes:
		return nil, "it is over 59 MB"
	case len(source) > c.budget:
		return nil, "it is larger than request-max-memory"
	}
	t := c.newTrial()
	if reply := t.apply("FUNCTION", "LOAD", source); reply.IsError() {
		return nil, remote.Printable(fmt.Sprintf("%.200s", reply.Str))
	}
	t.limit(core.RequestLimits{Steps: core.DefaultMaxSteps, Budget: core.MaxBudget})
	list, err := t.engine.ViewEncoded(time.Now().UnixMilli(), 0, [][]byte{core.EncodeCommand(nil, 0, []string{"FUNCTION", "LIST"})})
	if err != nil {
		return nil, err.Error()
	}
	for _, library := range asRESP2(list[0].Append(nil, resp.Wire)).Elems {
		functions = append(functions, functionNames(library)...)
	}
	return functions, ""
}

// A trial is an empty state machine in this process, with the cluster's feature version and limits.
// It stands in for the cluster, which cannot run a write without keeping it.
type trial struct {
	engine *commands.Engine
	budget int
	index  uint64 // of the last entry
}

var trialMachine = sync.OnceValue(func() *machine.Machine { return machine.Standalone(1) })

func (c Capacity) newTrial() *trial {
	m := trialMachine()
	t := &trial{engine: m.NewEngine(m.NewStore(0))}
	t.engine.SetFeatureVersion(c.feature)
	t.limit(core.RequestLimits{Steps: c.steps, Budget: c.budget})
	return t
}

func (t *trial) limit(limits core.RequestLimits) {
	t.budget = limits.Budget
	t.apply(limits.Command()...)
}

// apply runs a write as the log entry that a node would propose.
func (t *trial) apply(args ...string) resp.Reply {
	entry := core.BatchHeader{Budget: t.budget}.Append(nil)
	t.index++
	replies := t.engine.Apply(t.index, time.Now().UnixMilli(), [][]byte{core.EncodeCommand(entry, 0, args)})
	_, replies = core.CutBatchReplies(nil, replies[0])
	return asRESP2(replies[0])
}

// asRESP2 returns an engine's reply as a client would read it.
func asRESP2(wire []byte) resp.Reply {
	reply, _, err := resp.Parse(resp.Transcode(nil, wire, resp.RESP2))
	if err != nil {
		return resp.Error("ERR " + err.Error())
	}
	return reply
}

// functionNames returns the functions of one element of FUNCTION LIST.
func functionNames(library resp.Reply) (names []string) {
	for _, function := range resputil.Field(library, "functions").Elems {
		names = append(names, resputil.Field(function, "name").Str)
	}
	return names
}
