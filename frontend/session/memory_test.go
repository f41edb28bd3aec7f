package session

import (
	"testing"

	"coordd/commands/core"
	"coordd/resp"
	"coordd/store"
)

const oom = "-OOM command not allowed when used memory > 'maxmemory'.|"

// While memory is short what may make it grow is refused, in the words and in
// the places of Redis, and all else goes on.
func TestShortMemory(t *testing.T) {
	for _, c := range []struct{ pipeline, want string }{
		{"SET b 1", oom},
		{"APPEND a 1", oom},
		{"GET a\n DEL a\n GET a", "$1|1|:1|$-1|"},
		{"GETDEL a", "$1|1|"},
		{"EXPIRE a 100\n PERSIST a", ":1|:1|"},
		{"SET b", "-ERR wrong number of arguments for 'set' command|"},
		{"PING", "+PONG|"},
		{"RPOPLPUSH k l", "$-1|"}, // it only moves an element
		// Unlike in Redis, a transaction that adds nothing runs.
		{"MULTI\n DEL a\n EXEC", "+OK|+QUEUED|*1|:1|"},
		{"MULTI\n DEL a\n SET b 1\n EXEC", "+OK|+QUEUED|" + oom + "-EXECABORT Transaction discarded because of previous errors.|"},
		{"MULTI\n DISCARD", "+OK|+OK|"},
		{"MULTI\n EXEC", "+OK|*0|"},
		// A lease that could not be kept or given back would be worse than full.
		{"LOCK l me 60000\n LOCK l me 60000\n UNLOCK l me", ":1|:1|:1|"},
		{"LOCK n me 60000\n FENCE n 1 DEL a", ":1|:1|"},
		{"FENCE n 1 SET a 2", oom},
		{"FENCE n 1 NOSUCH", "-ERR unknown command 'NOSUCH', with args beginning with: |"},
	} {
		r := newRig(t, 1)
		r.serve("SET a 1")
		r.host.OutOfMemory = true
		r.expect(t, c.pipeline, c.want)
		r.host.OutOfMemory = false
		r.expect(t, "SET b 2", "+OK|")
	}
}

// A transaction that was queued before is judged as a whole when EXEC comes, and
// is over then.
func TestShortMemoryAtExec(t *testing.T) {
	r := newRig(t, 1)
	r.serve("MULTI\n GET a\n SET a 1")
	r.host.OutOfMemory = true
	r.expect(t, "EXEC\n EXEC\n GET a", "-EXECABORT Transaction discarded because of: "+oom[1:]+"-ERR EXEC without MULTI|$-1|")
	r.host.OutOfMemory = false
	r.serve("MULTI\n DEL a\n GET a")
	r.host.OutOfMemory = true
	r.expect(t, "EXEC", "*2|:0|$-1|")
}

// The log is told that memory was short, so that every node judges a script alike.
func TestShortMemoryIsInTheLog(t *testing.T) {
	sees := core.Group{Name: "generic", Specs: []core.Spec{{
		Name: "seesfull", Arity: 1, Flags: core.Write, Since: "coordd", Summary: "Tells whether memory was short.",
		Data: func(tx *store.Tx, _ []string) resp.Reply {
			if tx.Full() {
				return resp.Int(1)
			}
			return resp.Int(0)
		},
	}}}
	r := newRigOf(t, 1, "", sees)
	r.host.OutOfMemory = true
	r.expect(t, "SEESFULL\n GET a\n SEESFULL", ":1|$-1|:1|")
	r.host.OutOfMemory = false
	r.expect(t, "SEESFULL\n MULTI\n SEESFULL", ":0|+OK|+QUEUED|")
	r.host.OutOfMemory = true
	r.expect(t, "EXEC", "*1|:1|")
	r.host.OutOfMemory = false
	r.expect(t, "SEESFULL", ":0|")
}

func TestShortages(t *testing.T) {
	const critical = core.DiskLow | core.DiskCritical
	diskFull := "-" + core.ErrDiskFull.Str + "|"
	reserveFull := "-" + core.ReserveFull.RefuseNewState().Str + "|"
	const renewals = "LOCK held me 60000\n EXPIRE a 100\n GET a\n FENCE held 1 DEL a\n UNLOCK held me"
	for _, c := range []struct {
		short          core.Shortage
		pipeline, want string
	}{
		{core.DiskLow, "SET b 1\n FENCE held 1 SET b 1", diskFull + diskFull},
		{core.DiskLow, "LOCK new me 60000", ":2|"},
		{core.DiskLow, "MULTI\n DEL a\n EXEC", "+OK|+QUEUED|*1|:1|"},
		{core.DiskLow, "MULTI\n SET b 1\n EXEC", "+OK|" + diskFull + "-EXECABORT Transaction discarded because of previous errors.|"},
		{critical, renewals, ":1|:1|$1|1|:1|:1|"},
		{critical, "LOCK new me 60000", diskFull},
		{core.ReserveFull, renewals, ":1|:1|$1|1|:1|:1|"},
		{core.ReserveFull, "LOCK new me 60000\n LOCK held other 60000\n SET b 1", reserveFull + reserveFull + "+OK|"},
		{core.ReserveFull, "MULTI\n LOCK new me 60000\n LOCK held me 60000\n EXEC", "+OK|+QUEUED|+QUEUED|*2|" + reserveFull + ":1|"},
		{core.ReserveFull, "RESERVE q w PX 1000\n PICK p LEAST\n PICK p RR", reserveFull + reserveFull + "$-1|"},
	} {
		r := newRig(t, 1)
		r.serve("SET a 1\n LOCK held me 60000")
		r.host.Short = c.short
		r.expect(t, c.pipeline, c.want)
	}
}

func TestLowDiskAtExec(t *testing.T) {
	r := newRig(t, 1)
	r.serve("MULTI\n SET a 1")
	r.host.Short = core.DiskLow
	r.expect(t, "EXEC\n GET a", "-EXECABORT Transaction discarded because of: "+core.ErrDiskFull.Str+"|$-1|")
}

func TestDiskSpaceIsCheckedWithinAPipeline(t *testing.T) {
	r := newBatchRig(t)
	r.host.OnRefresh = func() { r.host.Short = core.DiskLow }
	r.expect(t, "SETRANGE a 2000000 x\nSETRANGE b 2000000 x\nDEL a", ":2000001|-"+core.ErrDiskFull.Str+"|:1|")
}
