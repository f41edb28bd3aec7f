package extension

// Users extends acl.Users.
type Users interface {
	// AreStored reports whether the cluster's users have replaced those of this node's settings.
	AreStored() bool
	// Remember has the cluster keep this node's default user, for nodes whose settings lack one. It
	// requires feature version 5.
	Remember() (done bool)
	// UsesRemembered reports whether this node is such a one.
	UsesRemembered() bool
	// Forget undoes Remember.
	Forget()
}
