// Package rdb reads and writes the payloads of Redis's DUMP and FUNCTION DUMP:
//
//	type (1 byte), value, RDB version (2 bytes), CRC64 of all before (8 bytes)
//
// Decode reads every encoding in which Redis 5 to 8.10 and Valkey write the types that
// coordd has, and is safe on untrusted input.
package rdb

import "coordd/internal/rdb"

type (
	// Kind is the type of a value.
	Kind = rdb.Kind
	// Value is one value. Strings that Decode returns may alias the payload.
	Value = rdb.Value
	// Stream is the value of a stream.
	Stream = rdb.Stream
	// ID identifies a stream entry.
	ID = rdb.ID
	// Entry is a stream entry.
	Entry = rdb.Entry
	// Group is a consumer group.
	Group = rdb.Group
	// Pending is an entry that was delivered and not acknowledged.
	Pending = rdb.Pending
	// Consumer is a member of a Group.
	Consumer = rdb.Consumer
)

// The kinds of values.
const (
	String     = rdb.String
	List       = rdb.List
	Set        = rdb.Set
	ZSet       = rdb.ZSet
	Hash       = rdb.Hash
	StreamKind = rdb.StreamKind
)

// The errors of Decode.
var (
	// ErrFooter means that the version is unknown or the checksum is wrong.
	ErrFooter = rdb.ErrFooter
	// ErrFormat means that the value is malformed.
	ErrFormat = rdb.ErrFormat
)

// Decode reads a payload, decompressing at most limit bytes. Check the result with
// Value.Valid before storing it.
func Decode(payload string, limit int) (Value, error) { return rdb.Decode(payload, limit) }

// DecodeCharged is Decode, and tells allocate of the memory for elements and decompression before it is used.
func DecodeCharged(payload string, limit int, allocate func(bytes int)) (Value, error) {
	return rdb.DecodeCharged(payload, limit, allocate)
}

// Append writes a payload to dst, which must be empty, in the lowest RDB version from
// Redis 7.0's up that holds the value.
func Append(dst []byte, v *Value) []byte { return rdb.Append(dst, v) }

// DecodeFunctions reads the source of function libraries, decompressing at most limit bytes.
func DecodeFunctions(payload string, limit int) ([]string, error) {
	return rdb.DecodeFunctions(payload, limit)
}

// AppendFunctions writes a payload of function libraries to dst, which must be empty.
func AppendFunctions(dst []byte, texts []string) []byte { return rdb.AppendFunctions(dst, texts) }

// DecodeV1 is Decode at cluster feature version 1.
func DecodeV1(payload string, limit int) (Value, error) { return rdb.DecodeV1(payload, limit) }

// DecodeFunctionsV1 is DecodeFunctions at cluster feature version 1.
func DecodeFunctionsV1(payload string, limit int) ([]string, error) {
	return rdb.DecodeFunctionsV1(payload, limit)
}

// AppendV1 is Append at cluster feature version 1.
func AppendV1(dst []byte, v *Value) []byte { return rdb.AppendV1(dst, v) }
