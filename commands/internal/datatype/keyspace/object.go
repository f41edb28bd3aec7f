package keyspace

import (
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

var errNoLRU = resp.Error("ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.")

func objectEncoding(tx *store.Tx, args []string) resp.Reply {
	return ofKey(tx, args[2], func(key string) resp.Reply {
		encoding := tx.Encoding(key)
		if encoding == "listpack" && tx.FeatureVersion() >= features.V3 && tx.HasExpiringFields(key) {
			encoding = "listpackex"
		}
		return resp.Bulk(encoding)
	})
}

func objectFreq(tx *store.Tx, args []string) resp.Reply {
	return ofKey(tx, args[2], func(key string) resp.Reply {
		if u := tx.Usage(key); u.LFU {
			return resp.Int(int64(u.Freq))
		}
		return errNoLFU
	})
}

func objectIdleTime(tx *store.Tx, args []string) resp.Reply {
	return ofKey(tx, args[2], func(key string) resp.Reply {
		if u := tx.Usage(key); !u.LFU {
			return resp.Int(u.Idle / 1000)
		}
		return errNoLRU
	})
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

func objectHelp(tx *store.Tx, _ []string) resp.Reply {
	freq, idle := "Logarithmic access counter. Needs an LFU policy.", "Seconds since the key was used."
	if tx.FeatureVersion() == features.V1 { // the reply may be part of a log entry's
		freq, idle = "How often the key is used. Not kept by this server.", idle+" Always 0: not kept by this server."
	}
	return handler.HelpReply("OBJECT",
		"ENCODING <key>", "How the value is kept.",
		"FREQ <key>", freq,
		"IDLETIME <key>", idle,
		"REFCOUNT <key>", "How many references the value has. Always 1.")
}
