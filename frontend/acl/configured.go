package acl

// Configured returns the names of all users, without a default user that needs no password.
func (u *Users) Configured() (names []string) {
	for _, user := range u.sorted() {
		if user.Name() != "default" || !u.Open() {
			names = append(names, user.Name())
		}
	}
	return names
}
