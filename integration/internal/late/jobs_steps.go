package late

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/internal/resputil"
	"coordd/resp"
)

// stopLimit is the stated time in which a worker stops, after a second for its handlers.
const stopLimit = 8 * time.Second

// takeJobStep returns the answer to one of the operator's steps in jobs.go, or else that of the holder.
func (r *run) takeJobStep(args []string, want string) string {
	count := func() int { return len(r.do("LPOS", args[1], args[2], "COUNT", "0").Elems) }
	switch args[0] {
	case "push":
		n, _ := strconv.Atoi(args[3])
		return r.do(append([]string{"LPUSH", args[1]}, slices.Repeat(args[2:3], n)...)...).Str
	case "count":
		return strconv.Itoa(count())
	case "until-count":
		least, _ := strconv.Atoi(want)
		return r.poll(want, func() string { return strconv.Itoa(min(count(), least)) })
	case "settled":
		return r.poll(want, func() string {
			info := r.do("QUEUEINFO", args[1])
			field := func(name string) int64 { return resputil.Field(info, name).Int }
			return fmt.Sprintf("%d/%d/%d/%d", field("ready"), field("reserved"), field("delayed"), field("dead"))
		})
	case "mentions":
		if text := quoted(r.do(args[2:]...)); !strings.Contains(text, args[1]) {
			return text
		}
		return ""
	case "listed":
		if len(r.rows([]string{"QUEUESCAN"}, "MATCH", args[1])) == 0 {
			return "no"
		}
		return "yes"
	case "sent":
		return strconv.Itoa(r.proxy.count(args[1:]))
	case "quiet":
		before := r.proxy.count(args[1:])
		r.take("sleep", "")
		if added := r.proxy.count(args[1:]) - before; added > 0 {
			return fmt.Sprint(added, " requests")
		}
		return ""
	case "wait":
		ms, _ := strconv.Atoi(args[1])
		time.Sleep(time.Duration(ms) * time.Millisecond)
		return ""
	case "promptly":
		began := time.Now()
		answer := r.holder(args[1])
		if took := time.Since(began); took > stopLimit {
			return fmt.Sprint(answer, " after ", took)
		}
		return answer
	}
	return r.takeQueueStep(args, want)
}

// poll returns want once get has, or else its last answer.
func (r *run) poll(want string, get func() string) (answer string) {
	r.within(time.Minute, func() bool {
		answer = get()
		return answer == want
	})
	return answer
}

// quoted returns all strings of a reply.
func quoted(reply resp.Reply) string {
	text := strconv.Quote(reply.Str)
	for _, element := range reply.Elems {
		text += " " + quoted(element)
	}
	return text
}
