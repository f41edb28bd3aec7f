package costs

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
	"coordd/commands"
	"coordd/commands/core"
	"coordd/resp"
	"coordd/store"
)

// engine runs commands and returns their execution time, without network or log.
type engine func(cmds [][]string) (took time.Duration, supported bool)

// coorddEngine returns coordd's state machine, in this process.
func coorddEngine(b *runner.B) engine {
	machine := commands.NewEngine(commands.NewTable(commands.DataGroups()...), store.New(func(string) uint16 { return 0 }))
	index := uint64(0)
	return func(cmds [][]string) (time.Duration, bool) {
		entry := make([][]byte, len(cmds))
		for i, args := range cmds {
			entry[i] = core.EncodeCommand(nil, 0, args)
		}
		index++
		start := cpuTime()
		replies := machine.Apply(index, time.Now().UnixMilli(), entry)
		took := cpuTime() - start
		for i, wire := range replies {
			if reply, _, _ := resp.Parse(wire); reply.IsError() {
				b.Fatalf("%v: %s", cmds[i], reply.Str)
			}
		}
		return took, true
	}
}

// cpuTime is the CPU time of this process, which includes garbage collection.
func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails only for invalid arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

var execTime = regexp.MustCompile(`cmdstat_exec:calls=1,usec=(\d+)`)

// redisEngine runs the commands in one transaction, because commandstats counts whole microseconds.
func redisEngine(b *runner.B, node *system.Node) engine {
	c, err := resp.Dial(b.Context(), node.Addr)
	b.Check(err)
	b.Cleanup(func() { c.Close() })
	return func(cmds [][]string) (time.Duration, bool) {
		replies, err := c.Pipeline(slices.Concat([][]string{{"CONFIG", "RESETSTAT"}, {"MULTI"}}, cmds, [][]string{{"EXEC"}, {"INFO", "commandstats"}}))
		b.Check(err)
		exec, match := replies[len(replies)-2], execTime.FindStringSubmatch(replies[len(replies)-1].Str)
		if strings.HasPrefix(exec.Str, "EXECABORT") {
			return 0, false
		}
		if i := slices.IndexFunc(exec.Elems, resp.Reply.IsError); i >= 0 {
			b.Fatalf("Redis: %v: %s", cmds[i], exec.Elems[i].Str)
		}
		if match == nil {
			b.Fatal("no time for EXEC in commandstats")
		}
		micros, _ := strconv.Atoi(match[1]) // digits
		return time.Duration(micros) * time.Microsecond, true
	}
}
