package shared

import (
	"coordd/commands"
	"coordd/commands/acl"
	"coordd/commands/config"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

const (
	// SealedError is the refusal to change users and settings after logcmd.Seal.
	SealedError = "ERR users and cluster settings have moved to group 0"

	sealKey = "shared sealed" // in store.System
)

// Sealed is the effect of logcmd.Seal.
type Sealed struct{}

// Commands returns logcmd.Seal.
func Commands(table func() *commands.Table) commands.Group {
	return commands.Group{Name: "server", Specs: []commands.Spec{{
		Name: logcmd.Seal, Arity: 1, Flags: commands.Write | commands.Internal | commands.SinceV2, Since: "coordd",
		Summary: "Ends changes of this group's users and settings, and returns them.",
		Data: func(tx *store.Tx, _ []string) resp.Reply {
			tx.On(store.System).Set(sealKey, "")
			tx.Emit(Sealed{})
			return resp.Array(table().Lookup(config.GetName).Data(tx, nil), table().Lookup(acl.GetName).Data(tx, nil))
		},
	}}}
}

// ParseSeal reads a successful reply of logcmd.Seal.
func ParseSeal(reply resp.Reply) (settings, users Content) {
	settings.Version, settings.Values = commands.ParseDecisions(reply.Elems[0])
	users.Version, users.Values = commands.ParseDecisions(reply.Elems[1])
	return settings, users
}

// IsSealed reports whether a group has applied logcmd.Seal.
func IsSealed(tx *store.Tx) bool {
	_, found, _ := tx.On(store.System).Get(sealKey)
	return found
}

// Guard makes the commands in groups that store users or settings respect the seal.
func Guard(groups []commands.Group) []commands.Group {
	for _, g := range groups {
		for i, spec := range g.Specs {
			if spec.Name != acl.PutName && spec.Name != config.SetName {
				continue
			}
			g.Specs[i].Data = func(tx *store.Tx, args []string) resp.Reply {
				if IsSealed(tx) {
					return resp.Error(SealedError)
				}
				return spec.Data(tx, args)
			}
		}
	}
	return groups
}
