package core

import (
	"coordd/commands/internal/errs"
	"coordd/resp"
	"coordd/store"
)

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

// RunLimited is Spec.Run under the reply limits of a log entry. Views have no
// limits. For a wrapper command, the limits apply to the inner commands.
func RunLimited(s *Spec, tx *store.Tx, args []string) resp.Reply {
	sum, logged := tx.Answered(0)
	if !logged || s.Flags&Internal != 0 {
		return s.Run(tx, args)
	}
	reply := errs.ManyReplies
	if sum <= MaxEntryReplyBytes || s.onlyWrites(args) {
		reply = s.Run(tx, args)
	}
	size := reply.Size()
	if size > MaxReplyBytes {
		return errs.LargeReply
	}
	tx.Answered(size)
	return reply
}

// onlyWrites reports whether a command returns no stored data. Writes to all groups
// always count, because one group must not refuse what another runs.
func (s *Spec) onlyWrites(args []string) bool {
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
