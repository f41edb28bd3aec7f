package core

import (
	"encoding/hex"

	"github.com/zeebo/xxh3"

	"coordd/resp"
)

// HeldPrefix begins the refusal of a command that needs a held key. The key's HoldName follows.
const HeldPrefix = "WRONGGROUP a transaction holds "

// HoldName returns the short name under which requests wait for a key.
func HoldName(key string) string {
	sum := xxh3.HashString128(key).Bytes()
	return hex.EncodeToString(sum[:8])
}

// Held returns the refusal of a command that needs a held key.
func Held(key string) resp.Reply { return resp.Error(HeldPrefix + HoldName(key)) }
