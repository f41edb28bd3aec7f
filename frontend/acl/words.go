package acl

import (
	"crypto/rand"
	"encoding/hex"
	"slices"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	aclstate "coordd/commands/state/acl"
	"coordd/commands/state/decided"
	"coordd/commands/state/once"
	"coordd/commands/trait"
	"coordd/internal/resputil"
	"coordd/resp"
)

// The flags that many rows share.
const (
	local  = core.NoScript | core.Loading | core.Stale
	hidden = local | core.Admin
)

// Groups are the commands of this package.
func (u *Users) Groups() []core.Group {
	specs := slices.Concat(u.specs(), decided.UserRows(), aclstate.Commands(u.cfg.Table, u.Effects).Specs)
	return []core.Group{{Name: "server", Specs: specs}}
}

func (u *Users) specs() []core.Spec {
	return []core.Spec{
		{Name: "acl", Arity: -2, Since: "6.0.0", Summary: "Manages users and their permissions."},
		{Name: "acl|cat", Arity: -2, Flags: local, Since: "6.0.0", Syntax: "[category]", Summary: "Lists the categories of commands, or the commands of one.", Conn: u.cat},
		{Name: "acl|deluser", Arity: -3, Flags: hidden, Traits: trait.NeedsQuorum, Since: "6.0.0", Syntax: "username [username ...]", Summary: "Deletes users and closes their connections.", Conn: u.delUser},
		{Name: "acl|dryrun", Arity: -4, Flags: hidden, Since: "7.0.0", Syntax: "username command [arg [arg ...]]", Summary: "Checks whether a user may run a command.", Conn: u.dryRun},
		{Name: "acl|genpass", Arity: -2, Flags: local, Since: "6.0.0", Syntax: "[bits]", Summary: "Generates a random password.", Conn: genPass},
		{Name: "acl|getuser", Arity: 3, Flags: hidden, Since: "6.0.0", Syntax: "username", Summary: "Describes a user.", Conn: u.getUser},
		{Name: "acl|help", Arity: 2, Flags: core.Loading | core.Stale, Since: "6.0.0", Summary: "Lists the subcommands.", Conn: u.help},
		{Name: "acl|list", Arity: 2, Flags: hidden, Since: "6.0.0", Summary: "Lists the users with their rules.", Conn: u.list},
		{Name: "acl|load", Arity: 2, Flags: hidden, Traits: trait.NeedsQuorum, Since: "6.0.0", Summary: "Replaces the users of the cluster by those in this node's aclfile.", Conn: u.load},
		{Name: "acl|log", Arity: -2, Flags: hidden, Since: "6.0.0", Syntax: "[count | RESET]", Summary: "Lists this node's recent ACL denials.", Conn: u.showLog},
		{Name: "acl|save", Arity: 2, Flags: hidden, Since: "6.0.0", Summary: "Writes the users into this node's aclfile.", Conn: u.save},
		{Name: "acl|setuser", Arity: -3, Flags: hidden, Traits: trait.NeedsQuorum, Since: "6.0.0", Syntax: "username [rule [rule ...]]", Summary: "Creates a user or changes its rules.", Conn: u.setUser},
		{Name: "acl|users", Arity: 2, Flags: hidden, Since: "6.0.0", Summary: "Lists the names of the users.", Conn: u.names},
		{Name: "acl|whoami", Arity: 2, Flags: local, Since: "6.0.0", Summary: "Returns the name of the connection's user.", Conn: whoAmI},
	}
}

func whoAmI(c *core.Client, _ []string) resp.Reply { return resp.Bulk(c.State().User) }

func (u *Users) names(*core.Client, []string) resp.Reply {
	names := []resp.Reply{}
	for _, user := range u.sorted() {
		names = append(names, resp.Bulk(user.Name()))
	}
	return resp.Array(names...)
}

func (u *Users) list(*core.Client, []string) resp.Reply {
	lines := []resp.Reply{}
	for _, user := range u.sorted() {
		lines = append(lines, resp.Bulk(lineOf(user)))
	}
	return resp.Array(lines...)
}

// lineOf returns a user as ACL LIST and the file have it.
func lineOf(u *aclstate.User) string { return "user " + u.Name() + " " + u.String() }

func (u *Users) getUser(_ *core.Client, args []string) resp.Reply {
	user := u.find(args[2])
	if user == nil {
		return resp.Null
	}
	return user.Describe()
}

func (u *Users) cat(_ *core.Client, args []string) resp.Reply {
	var names []string
	switch {
	case len(args) == 2:
		names = commands.ACLCategories
	case len(args) > 3:
		return errSyntaxOf(args[1])
	default:
		category := strings.ToLower(args[2])
		if !slices.Contains(commands.ACLCategories, category) {
			return resp.Error("ERR Unknown category '" + resputil.OneLine(args[2][:min(len(args[2]), 128)]) + "'")
		}
		names = u.commandIndex().Members(category)
	}
	return resp.Array(resputil.Bulks(names)...)
}

func genPass(_ *core.Client, args []string) resp.Reply {
	const usual, most = 256, 4096
	bits := int64(usual)
	if len(args) > 3 {
		return errSyntaxOf(args[1])
	}
	if len(args) == 3 {
		n, ok := core.ParseInt(args[2])
		if !ok {
			return resputil.ErrNotInteger
		}
		bits = n
	}
	if bits <= 0 || bits > most {
		return resp.Error("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096")
	}
	digits := (bits + 3) / 4
	secret := make([]byte, (digits+1)/2)
	rand.Read(secret) // never fails
	return resp.Bulk(hex.EncodeToString(secret)[:digits])
}

func (u *Users) dryRun(_ *core.Client, args []string) resp.Reply {
	user, words := u.find(args[2]), args[3:]
	if user == nil {
		return resp.Error("ERR User '" + resputil.OneLine(args[2]) + "' not found")
	}
	head, words := commands.CutOnce(words) // which needs no permission of its own
	spec, refusal := u.cfg.Table().Resolve(words)
	switch {
	case spec == nil && strings.HasPrefix(refusal.Str, "ERR wrong number of arguments"):
		return refusal
	case spec == nil:
		return resp.Error("ERR Command '" + resputil.OneLine(words[0]) + "' not found")
	case user.Authorizer() == nil, once.IsAcknowledgement(head, words):
		return resp.OK
	}
	why, ok := user.Authorizer().Judge(spec, words)
	switch {
	case ok, why.OfSort(): // which DRYRUN does not carry out
		return resp.OK
	case why.Reason == core.DeniedKey:
		return resp.Bulk("User " + user.Name() + " has no permissions to access the '" + why.Object + "' key")
	case why.Reason == core.DeniedChannel:
		return resp.Bulk("User " + user.Name() + " has no permissions to access the '" + why.Object + "' channel")
	}
	_, text, _ := strings.Cut(why.Error(user.Name()), " ")
	return resp.Bulk(text)
}

func (u *Users) showLog(_ *core.Client, args []string) resp.Reply {
	count := int64(10)
	switch {
	case len(args) > 3:
		return errSyntaxOf(args[1])
	case len(args) == 3 && strings.EqualFold(args[2], "reset"):
		u.log.reset()
		return resp.OK
	case len(args) == 3:
		n, ok := core.ParseInt(args[2])
		if !ok {
			return resputil.ErrNotInteger
		}
		count = n
	}
	return u.log.show(u.cfg.Now(), count)
}

func (u *Users) help(*core.Client, []string) resp.Reply { return u.cfg.Table().Help("acl") }

// errSyntaxOf is the answer to a subcommand with too many arguments.
func errSyntaxOf(sub string) resp.Reply {
	return resp.Error("ERR unknown subcommand or wrong number of arguments for '" + resputil.OneLine(sub[:min(len(sub), 128)]) + "'. Try ACL HELP.")
}
