package core

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"coordd/commands/errs"
	"coordd/internal/budget"
	"coordd/resp"
	"coordd/store"
)

// These are the limits of feature versions 1 to 3. Later they remain for what runs outside RunRequest.

// Every node builds and buffers the replies of an entry, and a small pipeline can
// request a huge value many times. These limits decide which commands run, so they
// must be the same on all nodes.
const (
	// MaxEntryReplyBytes limits the replies of one entry. Beyond it only pure writes
	// run: their replies are short, and they may come from unrelated clients.
	MaxEntryReplyBytes = 256 << 20
	// MaxReplyBytes limits the reply of a command or transaction to what fits one peer
	// message.
	MaxReplyBytes = 1<<30 - 1<<20
	// ShortReplyBytes is reserved for each command of a transaction, so that each can
	// report whether it ran. The largest transaction reserves three quarters of
	// MaxReplyBytes.
	ShortReplyBytes = 128
)

// RunLimited is Spec.Run under the reply limits of a request or, if that has no budget, of
// its log entry. For a wrapper command, the limits apply to the inner commands.
//
// With a budget, it refuses the commands that return data once a request's replies have used that up. It keeps the
// reply of a write that has run: the data may exist nowhere else.
func RunLimited(s *Spec, tx *store.Tx, args []string) (reply resp.Reply) {
	cost := tx.Cost()
	if cost.Budget <= 0 || s.Flags&Internal != 0 {
		return runWithoutBudget(s, tx, args)
	}
	accounted := cost.Account.IsOpen() && !cost.PerCommand
	if cost.Replies > cost.Budget && !accounted && !OnlyWrites(s, args) {
		return errs.OverBudget
	}
	reply = s.Run(tx, args)
	size := reply.Size()
	_, logged := tx.Answered(0)
	switch cost.Replies += size; {
	case !logged && cost.Replies == size: // a single read, which its node sends in parts
	case accounted && size <= MaxReplyBytes:
	case cost.Replies > cost.Budget && s.Flags&Read != 0:
		return errs.OverBudget
	case size > cost.Budget && !cost.Account.IsOpen() && s.repeatsData(args):
		return errs.RepeatedReply
	case size > MaxReplyBytes:
		return errs.LargeReply
	}
	return reply
}

func runWithoutBudget(s *Spec, tx *store.Tx, args []string) resp.Reply {
	sum, logged := tx.Answered(0)
	if !logged || s.Flags&Internal != 0 {
		return s.Run(tx, args)
	}
	reply := errs.ManyReplies
	if sum <= MaxEntryReplyBytes || OnlyWrites(s, args) {
		reply = s.Run(tx, args)
	}
	size := reply.Size()
	if size > MaxReplyBytes {
		return errs.LargeReply
	}
	tx.Answered(size)
	return reply
}

// repeatsData reports whether the reply of a write may contain a stored value many times. The
// replies of other writes are no larger than the data.
func (s *Spec) repeatsData(args []string) bool {
	var named []string
	switch s.Name {
	case "sort":
		return slices.ContainsFunc(args[2:], func(arg string) bool { return strings.EqualFold(arg, "get") })
	case "hgetex":
		named = slices.Clone(args[4:])
	case "xclaim":
		named = slices.Clone(args[5:])
	case "xreadgroup":
		for i := range s.Keys.In(args) {
			named = append(named, args[i])
		}
	}
	slices.Sort(named)
	return len(slices.Compact(named)) < len(named)
}

// OnlyWrites reports whether a command returns no stored data. Writes to all groups
// always count, because one group must not refuse what another runs.
func OnlyWrites(s *Spec, args []string) bool {
	if s.Flags&AllShards != 0 && s.Flags&Write != 0 {
		return true
	}
	switch s.Name {
	case "fence", "xautoclaim", "xclaim":
		return false
	}
	return s.keyAccess(args, 0)|s.keyAccess(args, 1) == AccessWrite
}

// TruncateReply replaces a reply that exceeds a transaction's limit.
func TruncateReply(reply resp.Reply) resp.Reply {
	if reply.IsError() { // it may say that nothing was done
		return resp.Error(reply.Str[:min(len(reply.Str), ShortReplyBytes/2)])
	}
	return errs.LargeReply
}

// A short command can allocate a lot (SETBIT, ZUNIONSTORE), and does so again on
// every log replay. The growth per entry therefore has a limit, the same on all
// nodes. It exceeds the largest entry, so storing only what was sent never reaches
// it.
const (
	MaxEntryGrowth = 1 << 30 // bytes; beyond it, DenyOOM commands fail
	ElementBytes   = 32      // minimum overhead of a collection element
)

// MayGrowV3 reports whether one command may add so many bytes of data.
func MayGrowV3(tx *store.Tx, bytes int) bool {
	budget := tx.Cost().Budget
	return budget == 0 || tx.Account().IsOpen() || bytes <= budget
}

// ReplyElementBytes is the memory that a reply takes for each element, besides its text.
const ReplyElementBytes = 64

// MayAllocateV3 reports whether a command may use so many bytes while it runs.
func MayAllocateV3(tx *store.Tx, bytes int) bool {
	return tx.Account().IsOpen() || bytes <= Allocatable(tx)
}

// Allocatable returns the most bytes that a command may use while it runs.
func Allocatable(tx *store.Tx) int {
	return min(tx.Account().Available(), cmp.Or(budget.Shares*tx.Cost().Budget, math.MaxInt))
}
