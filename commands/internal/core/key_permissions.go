package core

import (
	"slices"

	"coordd/resp"
)

// MayUseKey reports whether a user, which is nil without restrictions, may read or write a key with some command.
func MayUseKey(user Judge, key string, mode Flags) bool {
	if user == nil {
		return true
	}
	spec := &Spec{Flags: NoAuth | mode, Keys: OneKey}
	if mode == Write {
		spec.KeyMode = KeyOverwrite
	}
	_, ok := user.Judge(spec, []string{"", key})
	return ok
}

// HideAttachments removes the keys that a user may not read from a reply of LEASE INFO.
func HideAttachments(user Judge, info resp.Reply) resp.Reply {
	if !info.IsError() {
		attached := &info.Elems[len(info.Elems)-1]
		attached.Elems = slices.DeleteFunc(attached.Elems, func(row resp.Reply) bool { return !MayUseKey(user, row.Elems[2].Str, Read) })
	}
	return info
}
