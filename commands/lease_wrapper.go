package commands

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/commands/internal/handler"
	"coordd/internal/logcmd"
	"coordd/resp"
)

// The internal command "coordd.lease-as user flags LEASE arg..." runs a LEASE command for a
// user. LeaseAsViewName is the read-only form.
const (
	LeaseAsName     = logcmd.LeaseAs
	LeaseAsViewName = logcmd.LeaseAsView

	leaseAsHead = 3 // arguments before LEASE
	leaseDoHead = 3 // LEASE DO id
)

// LeaseUser is on whose behalf a LEASE command runs.
type LeaseUser struct {
	Name     string
	Admin    bool // may use the leases of others
	ReadsAll bool // may read every key, and so may look at the leases of others
	// Confirmed says that the sender of a LEASE DO has just seen the lease in its own group, and
	// that the user may use it.
	Confirmed bool
	// Seed, unless 0, is the sender's random number for the ID of a new lease.
	Seed uint64
}

// NewLeaseUser describes a user with the given authorizer, which is nil without restrictions.
// Whoever may change ACL rules could give itself any right, and so counts as an administrator.
func (t *Table) NewLeaseUser(name string, j core.Judge) LeaseUser {
	user := LeaseUser{Name: name, Admin: j == nil}
	if j == nil {
		return user
	}
	if setUser := t.Lookup("acl|setuser"); setUser != nil {
		_, user.Admin = j.Judge(setUser, []string{"ACL", "SETUSER", name})
	}
	_, user.ReadsAll = j.Judge(&core.Spec{Flags: core.NoAuth | core.Exports}, []string{""}) // only an export's keys are checked
	return user
}

// Wrap puts a LEASE command into LeaseAsName or, for a view, LeaseAsViewName.
func (u LeaseUser) Wrap(view bool, args []string) []string {
	flags := ""
	if u.Admin {
		flags += "a"
	}
	if u.ReadsAll {
		flags += "r"
	}
	if u.Confirmed {
		flags += "c"
	}
	if u.Seed != 0 {
		flags += "," + strconv.FormatUint(u.Seed, 10) // earlier releases look only for letters
	}
	wrapped := Request{LeaseUser: []string{u.Name, flags}, View: view, Command: args}.Encode()
	if r := DecodeRequest(wrapped); len(r.Leased) < len(r.Command) {
		copy(r.Leased, UnderLease(r.Leased)) // blocked clients are matched against the inner command
	}
	return wrapped
}

// UnwrapLease is the inverse of Wrap.
func UnwrapLease(wrapped []string) (u LeaseUser, args []string) {
	flags, seed, seeded := strings.Cut(wrapped[2], ",")
	u = LeaseUser{Name: wrapped[1], Admin: strings.Contains(flags, "a"), ReadsAll: strings.Contains(flags, "r"), Confirmed: strings.Contains(flags, "c")}
	if seeded {
		u.Seed, _ = strconv.ParseUint(seed, 10, 64)
	}
	return u, wrapped[leaseAsHead:]
}

// FilterLeaseInfo removes from a reply of LEASE INFO, in place, the attachments whose keys a user may not read.
func FilterLeaseInfo(info resp.Reply, user core.Judge) resp.Reply {
	if info.IsError() {
		return info
	}
	readKey := &core.Spec{Flags: core.NoAuth | core.Read, Keys: core.Keys{First: 1, Last: 1, Step: 1}} // only its key is checked
	attached := &info.Elems[len(info.Elems)-1]
	attached.Elems = slices.DeleteFunc(attached.Elems, func(row resp.Reply) bool {
		_, allowed := user.Judge(readKey, []string{"", row.Elems[2].Str})
		return !allowed
	})
	return info
}

// Inner returns the command inside FENCE or LEASE DO, or nil. The arity must have been checked.
func Inner(spec *core.Spec, args []string) []string {
	if spec.Name == "lease|do" {
		return args[leaseDoHead:]
	}
	return Fenced(spec, args)
}

// UnderLease returns a command of LEASE DO with a TTL of 0 replaced by what its handler accepts.
// It does not modify args.
func UnderLease(args []string) []string {
	at := ttlPosition(args)
	if at == 0 || args[at] != "0" {
		return args
	}
	args = slices.Clone(args)
	args[at] = strconv.Itoa(core.MaxLeaseTTL)
	return args
}

// ttlPosition returns where a command of LEASE DO has its TTL, or 0.
func ttlPosition(args []string) int {
	from := 0
	if handler.IsKeyword(args[0], "FENCE") && len(args) > fencedAt {
		from, args = fencedAt, args[fencedAt:]
	}
	first := 3 // of the options
	switch strings.ToLower(args[0]) {
	case "lock":
		if len(args) > 3 {
			return from + 3
		}
		return 0
	case "pick":
		first = 2
	case "set", "reserve":
	default:
		return 0
	}
	for i := first; i+1 < len(args); i++ {
		switch strings.ToUpper(args[i]) {
		case "PX", "EX":
			return from + i + 1
		case "HASH", "IFEQ", "IFNE", "IFDEQ", "IFDNE": // followed by the user's text
			i++
		case "EXCLUDE":
			n, _ := core.ParseInt(args[i+1])
			i += 1 + int(max(0, min(n, int64(len(args)))))
		}
	}
	return 0
}
