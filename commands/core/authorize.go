package core

// Judge authorizes the commands of one user. It is immutable and safe for concurrent
// use. An unrestricted user has none.
type Judge interface {
	// Name returns the user name.
	Name() string
	// Rules returns the ACL rules as they are written to the log (commands.As).
	Rules() string
	// Judge reports whether the user may run a command and, if not, why. The arity must
	// have been checked.
	Judge(spec *Spec, args []string) (why Denial, ok bool)
}

// Denial is why a command is not permitted.
type Denial struct {
	Reason  DenialReason
	Command string // the name of the row
	Object  string // the key or channel; aliases the arguments
}

// DenialReason is what a permission is missing for.
type DenialReason uint8

// The reasons.
const (
	DeniedCommand DenialReason = iota + 1
	DeniedKey
	DeniedChannel
	DeniedBy  // SORT's BY pattern, which reads undeclared keys
	DeniedGet // SORT's GET pattern
)

// OfSort reports whether Redis raises the denial while running SORT, rather than
// before.
func (d Denial) OfSort() bool { return d.Reason == DeniedBy || d.Reason == DeniedGet }

// Error returns the text of the error reply.
func (d Denial) Error(user string) string {
	switch d.Reason {
	case DeniedKey:
		return "NOPERM No permissions to access a key"
	case DeniedChannel:
		return "NOPERM No permissions to access a channel"
	case DeniedBy:
		return "ERR BY option of SORT denied due to insufficient ACL permissions."
	case DeniedGet:
		return "ERR GET option of SORT denied due to insufficient ACL permissions."
	}
	return "NOPERM User " + user + " has no permissions to run the '" + d.Command + "' command"
}
