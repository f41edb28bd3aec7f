package block

import (
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
)

// The first attempt comes from node a, which never confirms its client unless a step says so.
func TestRepeatOfAServedCommand(t *testing.T) {
	request := commands.OnceRequest{Session: "s", Seq: 1, Waits: true}
	expand := strings.NewReplacer("$once", "coordd.once $request", "$first", "coordd.wait a 1 1 coordd.once $request BLPOP q 0")
	const waits, gotX, gotY = ">0\r\n", "*2\r\n$1\r\nq\r\n$1\r\nx\r\n", "*2\r\n$1\r\nq\r\n$1\r\ny\r\n"
	for name, test := range map[string]struct {
		between      []string
		repeat, want string
		left         string
	}{
		"in escrow":            {nil, "coordd.wait b 1 1 $once BLPOP q 0", gotX, "1"},
		"in escrow, refused":   {nil, "$once coordd.refuse OOM", gotX, "1"},
		"delivered, then gone": {[]string{"coordd.claim a 1 1 99", "coordd.unwait a 1 1"}, "coordd.wait b 1 1 $once BLPOP q 0", gotX, "1"},
		"reverted and taken":   {[]string{"coordd.forget a 0", "LPOP q"}, "coordd.wait b 1 1 $once BLPOP q 0", gotY, "0"},
	} {
		t.Run(name, func(t *testing.T) {
			engine, index := newTestEngine(), uint64(0)
			do := func(line string) string {
				args := strings.Fields(expand.Replace(line))
				for i := range args {
					args[i] = strings.Replace(args[i], "$request", request.Encode(), 1)
				}
				index++
				return string(engine.Apply(index, 1000, [][]byte{core.EncodeCommand(nil, 0, args)})[0])
			}
			if got := do("$first"); got != waits {
				t.Fatalf("the first attempt: %q", got)
			}
			for _, line := range append([]string{"RPUSH q x y"}, test.between...) {
				do(line)
			}
			if got := do(test.repeat); got != test.want {
				t.Errorf("the repeat: %q, want %q", got, test.want)
			}
			do("coordd.forget a 0")
			if left := do("LLEN q"); left != ":"+test.left+"\r\n" {
				t.Errorf("%q elements are left, want %s", left, test.left)
			}
		})
	}
}
