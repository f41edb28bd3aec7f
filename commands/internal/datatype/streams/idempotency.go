package streams

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
	"coordd/store/stream"
)

// idempotencyOption is XADD's IDMP or IDMPAUTO. The zero value means neither.
type idempotencyOption struct {
	producer string
	name     string // empty with IDMPAUTO
}

func (o idempotencyOption) given() bool { return o.producer != "" }

// isIdempotencyOption reports whether args starts with IDMP or IDMPAUTO and its values.
func isIdempotencyOption(args []string) bool {
	return len(args) > 2 && handler.IsKeyword(args[0], "IDMP") || len(args) > 1 && handler.IsKeyword(args[0], "IDMPAUTO")
}

// parse reads the option at i, and returns the index of its last argument.
func (o *idempotencyOption) parse(args []string, i int) (last int, refusal resp.Reply) {
	auto := handler.IsKeyword(args[i], "IDMPAUTO")
	switch {
	case o.given():
		return i, errIdempotencyTwice
	case args[i+1] == "":
		return i, resp.Error("ERR syntax error, " + strings.ToUpper(args[i]) + " requires a non-empty producer ID")
	case auto:
		o.producer = args[i+1]
		return i + 1, resp.Reply{}
	case args[i+2] == "":
		return i, errIdempotentIDEmpty
	}
	o.producer, o.name = args[i+1], args[i+2]
	return i + 2, resp.Reply{}
}

// key identifies the message with these fields and values.
func (o idempotencyOption) key(fields []string) stream.MessageKey {
	if o.given() && o.name == "" {
		return stream.MessageKey{Producer: o.producer, Name: contentName(fields)}
	}
	return stream.MessageKey{Producer: o.producer, Name: o.name}
}

// contentName derives a message's name from its field-value pairs, in any order. Names are
// stored, so the derivation is part of the log's format.
func contentName(fields []string) string {
	const nameBytes = 16
	pairs := slices.SortedFunc(slices.Chunk(fields, 2), func(a, b []string) int {
		return cmp.Or(strings.Compare(a[0], b[0]), strings.Compare(a[1], b[1]))
	})
	sum := sha256.New()
	var buf []byte
	for _, pair := range pairs {
		for _, text := range pair {
			buf = append(binary.AppendUvarint(buf[:0], uint64(len(text))), text...)
			sum.Write(buf)
		}
	}
	return string(sum.Sum(nil)[:nameBytes])
}

func xcfgSet(tx *store.Tx, args []string) resp.Reply {
	if _, refusal := streamOf(tx, args[1]); refusal.IsError() {
		return refusal
	}
	limits, refusal := parseIdempotencyLimits(args[2:])
	if refusal.IsError() {
		return refusal
	}
	s, _ := tx.MakeStream(args[1]) // it is a stream
	s.SetIdempotencyLimits(limits)
	return resp.OK
}

// parseIdempotencyLimits reads the options of XCFGSET. A limit that is not given is 0.
func parseIdempotencyLimits(args []string) (l stream.IdempotencyLimits, refusal resp.Reply) {
	const maxSeconds, maxPerProducer = 86400, 10000
	if len(args) == 0 {
		return l, errNoParameter
	}
	for option := range slices.Chunk(args, 2) {
		switch {
		case len(option) == 2 && handler.IsKeyword(option[0], "IDMP-DURATION"):
			refusal = parseLimit(&l.Seconds, option, maxSeconds, errIdempotencyDuration)
		case len(option) == 2 && handler.IsKeyword(option[0], "IDMP-MAXSIZE"):
			refusal = parseLimit(&l.PerProducer, option, maxPerProducer, errIdempotencySize)
		default:
			refusal = errs.Syntax
		}
		if refusal.IsError() {
			break
		}
	}
	return l, refusal
}

// parseLimit reads an option's value, from 1 to most, into a limit that is still 0.
func parseLimit(limit *int64, option []string, most int64, outOfRange resp.Reply) (refusal resp.Reply) {
	n, ok := core.ParseInt(option[1])
	switch {
	case *limit != 0:
		return resp.Error("ERR " + strings.ToUpper(option[0]) + " specified multiple times")
	case !ok:
		return errs.NotInteger
	case n < 1 || n > most:
		return outOfRange
	}
	*limit = n
	return resp.Reply{}
}

// idempotencyInfo returns the fields that XINFO STREAM adds once a stream has used idempotency,
// or has other limits than the default.
func idempotencyInfo(tx *store.Tx, s *store.Stream) []resp.Reply {
	state, used := s.Idempotency(tx)
	if !used {
		return nil
	}
	return []resp.Reply{
		resp.Bulk("idmp-duration"), resp.Int(state.Seconds),
		resp.Bulk("idmp-maxsize"), resp.Int(state.PerProducer),
		resp.Bulk("pids-tracked"), resp.Int(state.Producers),
		resp.Bulk("iids-tracked"), resp.Int(state.Messages),
		resp.Bulk("iids-added"), resp.Int(state.Added),
		resp.Bulk("iids-duplicates"), resp.Int(state.Duplicates),
	}
}
