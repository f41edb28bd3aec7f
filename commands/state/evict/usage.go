package evict

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
	"coordd/store/keyuse"
)

// Key usage differs between nodes, so a transaction or script that may call OBJECT IDLETIME or FREQ carries
// the proposer's values into the log (commands.Request.Usage). A proposer without a replica reads them from the leader.

// ScriptSource returns the source of a stored script or of a function's library.
type ScriptSource func(tx *store.Tx, name string, function bool) (source string, ok bool)

// MentionsUsage reports whether the source of a script may ask for key usage.
func MentionsUsage(source string) bool {
	return slices.ContainsFunc([]string{"idletime", "IDLETIME", "freq", "FREQ"}, func(word string) bool {
		return strings.Contains(source, word)
	})
}

// AsksUsageQuery returns the read that applies MentionsUsage to a stored script or function.
func AsksUsageQuery(name string, function bool) []string {
	return []string{logcmd.AsksUsage, name, strconv.FormatBool(function)}
}

// AsksUsage answers AsksUsageQuery with a boolean, or with null for an unknown script.
func (s ScriptSource) AsksUsage(tx *store.Tx, args []string) resp.Reply {
	source, known := s(tx, args[1], args[2] == "true")
	if !known {
		return resp.Null
	}
	return resp.Bool(MentionsUsage(source))
}

// UsageQuery returns the read of the usage of keys.
func UsageQuery(keys []store.DBKey) []string { return appendKeys([]string{logcmd.UsageOf}, keys) }

// UsageOf answers UsageQuery.
func UsageOf(tx *store.Tx, args []string) resp.Reply {
	var fields []resp.Reply
	for _, k := range parseKeys(args[1:]) {
		u := tx.On(k.DB).Usage(k.Key)
		for _, field := range []string{strconv.Itoa(k.DB), k.Key, strconv.FormatInt(u.Idle, 10), strconv.Itoa(int(u.Freq))} {
			fields = append(fields, resp.Bulk(field))
		}
	}
	return resp.Array(fields...)
}

// EncodeUsage turns the reply to UsageQuery into commands.Request.Usage.
func EncodeUsage(algorithm string, usage resp.Reply) []string {
	fields := []string{algorithm, strconv.Itoa(len(usage.Elems) / commands.UsageFields)}
	for _, field := range usage.Elems {
		fields = append(fields, field.Str)
	}
	return fields
}

func runWithUsage(table *commands.Table, tx *store.Tx, args []string) resp.Reply {
	n, err := strconv.Atoi(args[2])
	rest := args[3:]
	if err != nil || n < 0 || n > (len(rest)-1)/commands.UsageFields {
		return resp.Error("ERR malformed key usage in the log")
	}
	assumed := store.AssumedUsage{LFU: args[1] == "lfu", WritesOnly: args[1] == "lrm", Keys: map[store.DBKey]keyuse.Usage{}}
	for f := range slices.Chunk(rest[:n*commands.UsageFields], commands.UsageFields) {
		db, _ := strconv.Atoi(f[0])
		idle, _ := strconv.ParseInt(f[2], 10, 64)
		freq, _ := strconv.Atoi(f[3])
		assumed.Keys[store.DBKey{DB: db, Key: f[1]}] = keyuse.Usage{Idle: idle, Freq: uint8(freq)}
	}
	tx.AssumeUsage(&assumed)
	defer tx.AssumeUsage(nil)
	return table.Run(tx, rest[n*commands.UsageFields:])
}
