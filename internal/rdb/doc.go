// Package rdb reads and writes Redis's RDB format: whole files, and the payloads of DUMP
// and FUNCTION DUMP. A payload is:
//
//	type (1 byte), value, version of the format (2 bytes), CRC64 of all before (8 bytes)
//
// Decode reads every form in which Redis 5 to 8.10 and Valkey write the types that
// coordd has; Append writes the plainest form of each, in a version that Redis 7.0
// takes wherever that loses nothing. The format has no specification but its source (rdb.c, listpack.c,
// ziplist.c, intset.c, lzf_d.c of Redis).
//
// A payload is the input of somebody who may wish the worst: lengths are
// believed only as far as there are bytes behind them, what is compressed must fit
// the limit that the caller gives, and what little stands for many elements is
// refused.
//
// Reading order: value.go, footer.go, reader.go (the primitives), decode.go, packed.go
// (the small forms), hash.go, hash_template.go, stream.go, append.go, then file_*.go
// and newer.go (what an import reads of later versions).
package rdb
