package keyspace

import (
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// Only ENCODING is meaningful. Nothing is evicted, so key access is not recorded
// (reads would need the log), and values are not shared.

func objectEncoding(tx *store.Tx, args []string) resp.Reply {
	return ofKey(tx, args[2], func(key string) resp.Reply { return resp.Bulk(tx.Encoding(key)) })
}

func objectFreq(tx *store.Tx, args []string) resp.Reply {
	return ofKey(tx, args[2], func(string) resp.Reply { return errNoLFU })
}

func objectIdleTime(tx *store.Tx, args []string) resp.Reply {
	return ofKey(tx, args[2], func(string) resp.Reply { return resp.Int(0) })
}

func objectRefCount(tx *store.Tx, args []string) resp.Reply {
	return ofKey(tx, args[2], func(string) resp.Reply { return resp.Int(1) })
}

// ofKey returns f for a key that exists, else null.
func ofKey(tx *store.Tx, key string, f func(key string) resp.Reply) resp.Reply {
	if tx.Type(key) == store.NoneType {
		return resp.Null
	}
	return f(key)
}

func objectHelp(*store.Tx, []string) resp.Reply {
	return handler.HelpReply("OBJECT",
		"ENCODING <key>", "How the value is kept.",
		"FREQ <key>", "How often the key is used. Not kept by this server.",
		"IDLETIME <key>", "Seconds since the key was used. Always 0: not kept by this server.",
		"REFCOUNT <key>", "How many references the value has. Always 1.")
}
