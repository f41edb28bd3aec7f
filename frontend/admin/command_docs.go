package admin

import (
	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/syntax"
	"coordd/resp"
)

// doc is what COMMAND DOCS tells about a command. redis-cli makes its HELP and
// the hints behind the cursor of it.
func doc(t *commands.Table, s *core.Spec) resp.Reply {
	d := []resp.Reply{
		resp.Bulk("summary"), resp.Bulk(s.Summary),
		resp.Bulk("since"), resp.Bulk(s.Since),
		resp.Bulk("group"), resp.Bulk(t.GroupOf(s)),
	}
	if s.Syntax != "" {
		list := syntax.Parse(s.Syntax)
		if list[0].Kind == "string" && s.Keys.First == 1 && s.Flags&core.NotKeys == 0 {
			list[0].Kind = "key" // that of a lock is called its name
		}
		d = append(d, resp.Bulk("arguments"), arguments(list))
	}
	if subs := t.Subs(s.Name); len(subs) > 0 {
		var docs []resp.Reply
		for _, sub := range subs {
			docs = append(docs, resp.Bulk(sub.Name), doc(t, sub))
		}
		d = append(d, resp.Bulk("subcommands"), resp.Map(docs...))
	}
	return resp.Map(d...)
}

// arguments renders a list of arguments as COMMAND DOCS does.
func arguments(list []syntax.Argument) resp.Reply {
	out := make([]resp.Reply, len(list))
	for i, a := range list {
		m := []resp.Reply{resp.Bulk("name"), resp.Bulk(a.Name), resp.Bulk("type"), resp.Bulk(a.Kind)}
		if a.Token != "" {
			m = append(m, resp.Bulk("token"), resp.Bulk(a.Token))
		}
		var flags []string
		if a.Optional {
			flags = append(flags, "optional")
		}
		if a.Multiple {
			flags = append(flags, "multiple")
		}
		if flags != nil {
			m = append(m, resp.Bulk("flags"), resp.Set(simples(flags)...))
		}
		if a.Parts != nil {
			m = append(m, resp.Bulk("arguments"), arguments(a.Parts))
		}
		out[i] = resp.Map(m...)
	}
	return resp.Array(out...)
}
