package tracking

import (
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
)

// Which keys a script reads is known only once it has run. They are registered then, before
// the changes of its own log entry and all later ones are looked at.

// Scripting tells that a command of a client is about to run scripts. cached is as for Reading.
func (t *Tracker) Scripting(c *core.Client, number uint64, cached bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if who := t.clients[c.ID()]; who != nil {
		who.scripts[number] = cached
	}
}

// ScriptRead tracks the keys that a script has read, if a client of this node has sent it.
func (t *Tracker) ScriptRead(reads commands.ScriptReads) {
	t.mu.Lock()
	defer t.mu.Unlock()
	who, number := t.senderOf(reads.Author)
	if who == nil {
		return
	}
	cached, unsent := who.scripts[number]
	if !unsent { // its reply has overtaken the effect
		cached = len(who.prefixes) == 0
	}
	t.register(who, number, reads.Keys, cached)
	who.flushAgain = who.flushAgain || reads.Overflow && cached
}

// senderOf is the inverse of core.Client.Author.
func (t *Tracker) senderOf(author string) (who *tracked, number uint64) {
	parts := strings.Split(author, "/")
	if len(parts) < 3 {
		return nil, 0
	}
	id, _ := strconv.ParseUint(parts[len(parts)-2], 10, 64) // the comparison below checks both
	number, _ = strconv.ParseUint(parts[len(parts)-1], 10, 64)
	if who = t.clients[id]; who == nil || who.client.Author(number) != author {
		return nil, 0
	}
	return who, number
}

func (t *Tracker) observeScripts(emitted []any) {
	for _, effect := range emitted {
		if reads, ok := effect.(commands.ScriptReads); ok {
			t.ScriptRead(reads)
		}
	}
}
