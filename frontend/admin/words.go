package admin

// isPlain tells whether a client's name for itself can stand in a line of
// CLIENT LIST: printable ASCII without a space.
func isPlain(s string) bool {
	for i := range len(s) {
		if s[i] < '!' || s[i] > '~' {
			return false
		}
	}
	return true
}
