package script

import (
	"crypto/sha1"
	"encoding/hex"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/resputil"
	"coordd/resp"
	"coordd/store"
)

// sourceName is what errors call a script.
const sourceName = "@user_script"

func (h *host) eval(tx *store.Tx, args []string) resp.Reply {
	return h.evalText(tx, args, false)
}

func (h *host) evalRO(tx *store.Tx, args []string) resp.Reply {
	return h.evalText(tx, args, true)
}

func (h *host) evalSHA(tx *store.Tx, args []string) resp.Reply {
	return h.evalKnown(tx, args, false)
}

func (h *host) evalSHARO(tx *store.Tx, args []string) resp.Reply {
	return h.evalKnown(tx, args, true)
}

// evalText runs a script of which the text is given. EVAL makes it known;
// EVAL_RO cannot, since it writes nothing.
func (h *host) evalText(tx *store.Tx, args []string, readOnly bool) resp.Reply {
	keys, rest, refusal := cutKeys(args)
	if refusal.IsError() {
		return refusal
	}
	sha := digest(args[1])
	s, refusal := h.compile(tx, source{key: sha, text: args[1]})
	if s == nil {
		return refusal
	}
	if !readOnly && !core.ShortageOf(tx).RefuseNewState().IsError() {
		if keep(tx.On(store.System), sha, args[1]) && h.Evicted != nil && !commands.Replaying(tx) {
			h.Evicted()
		}
	}
	return h.runScript(tx, s, sha, keys, rest, readOnly)
}

func (h *host) evalKnown(tx *store.Tx, args []string, readOnly bool) resp.Reply {
	sha := args[1]
	body, ok := known(tx.On(store.System), sha)
	if !ok {
		sha = strings.ToLower(sha)
		body, ok = known(tx.On(store.System), sha)
	}
	if !ok {
		return errNoScript
	}
	keys, rest, refusal := cutKeys(args)
	if refusal.IsError() {
		return refusal
	}
	s, refusal := h.compile(tx, source{key: sha, text: body})
	if s == nil {
		return refusal
	}
	return h.runScript(tx, s, sha, keys, rest, readOnly)
}

func (h *host) runScript(tx *store.Tx, s *script, sha string, keys, rest []string, readOnly bool) resp.Reply {
	if refusal := h.permit(tx, s.flags, readOnly); refusal.IsError() {
		return refusal
	}
	return h.runFor(tx, sha, s.flags, keys, readOnly).script(s, keys, rest)
}

// cutKeys parts what follows the script, "numkeys key ... arg ...".
func cutKeys(args []string) (keys, rest []string, refusal resp.Reply) {
	n, ok := core.ParseInt(args[2])
	switch {
	case !ok:
		return nil, nil, resputil.ErrNotInteger
	case n > int64(len(args)-3):
		return nil, nil, errKeysTooMany
	case n < 0:
		return nil, nil, errKeysNegative
	}
	return args[3 : 3+n], args[3+n:], resp.Reply{}
}

// keysAfterCount finds the keys for routing.
func keysAfterCount(args []string) []int {
	if len(args) < 3 {
		return nil
	}
	keys, _, _ := cutKeys(args)
	return core.Positions(3, len(keys))
}

func digest(s string) string {
	sum := sha1.Sum([]byte(s))
	return hex.EncodeToString(sum[:])
}

func (h *host) scriptLoad(tx *store.Tx, args []string) resp.Reply {
	sha := digest(args[2])
	if s, refusal := h.compile(tx, source{key: sha, text: args[2]}); s == nil {
		return refusal
	}
	if refusal := core.ShortageOf(tx).RefuseNewState(); refusal.IsError() {
		if _, ok := known(tx.On(store.System), sha); !ok {
			return refusal
		}
	}
	keepForGood(tx.On(store.System), sha, args[2])
	return resp.Bulk(sha)
}

func scriptExists(tx *store.Tx, args []string) resp.Reply {
	system := tx.On(store.System)
	elems := make([]resp.Reply, len(args)-2)
	for i, sha := range args[2:] {
		elems[i] = resp.Int(0)
		if _, ok := known(system, strings.ToLower(sha)); ok {
			elems[i] = resp.Int(1)
		}
	}
	return resp.Array(elems...)
}

func scriptFlush(tx *store.Tx, args []string) resp.Reply {
	if len(args) > 3 || len(args) == 3 && !strings.EqualFold(args[2], "sync") && !strings.EqualFold(args[2], "async") {
		return errScriptFlush
	}
	forget(tx.On(store.System))
	return resp.OK
}

// kill is SCRIPT KILL and FUNCTION KILL.
func (h *host) kill(*core.Client, []string) resp.Reply {
	if h.Kill == nil {
		return errNotBusy
	}
	switch scripts, logged := h.Kill(); {
	case scripts == 0:
		return errNotBusy
	case scripts == 1 && logged == 1:
		return errUnkillable
	}
	return resp.OK
}

// help is the HELP of a container, made of the rows of its subcommands.
func (h *host) help(container string) func(*core.Client, []string) resp.Reply {
	return func(*core.Client, []string) resp.Reply { return h.Table().Help(container) }
}
