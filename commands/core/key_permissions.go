package core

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
