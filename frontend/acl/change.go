package acl

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"coordd/commands/core"
	aclstate "coordd/commands/state/acl"
	"coordd/commands/state/decided"
	"coordd/internal/defaultuser"
	"coordd/internal/resputil"
	"coordd/resp"
)

// tries bounds how often a change is judged anew because another came first; each
// time, that one has been made.
const tries = 100

// change has the log carry out what f makes of the present users: their new
// rules, "" for a user that goes. The client whose command this is may do so by the
// very rules that are changed: it may have been let in by a node that did not know yet
// what others had decided.
func (u *Users) change(c *core.Client, args []string, f func(known map[string]*aclstate.User) (rules map[string]string, refusal resp.Reply)) resp.Reply {
	for range tries {
		u.mu.Lock()
		index, known := u.index, u.users
		current, stored := u.rules()
		u.mu.Unlock()
		if refusal := u.Still(c, args); refusal.IsError() {
			return refusal
		}
		rules, refusal := f(known)
		if refusal.IsError() || len(rules) == 0 {
			return refusal
		}
		if u.Restricts(rules[core.DefaultUser]) {
			if err := u.cfg.CheckPassword(); err != nil {
				return resp.Error("ERR " + err.Error())
			}
		}
		storesOwn := !stored && (u.settings.HasACLFile || len(u.settings.Users) > 0)
		if storesOwn { // from now on the cluster decides about all of them
			maps.Copy(current, rules)
			rules = current
		}
		reply := u.cfg.Decide(decided.ChangeUsers(index, rules))
		if storesOwn && decided.HasChanged(reply) {
			u.cfg.OwnStored()
		}
		if reply.IsError() || decided.HasChanged(reply) {
			return reply
		}
	}
	return resp.Error("ERR the users are being changed by others all the time, and nothing was changed")
}

// Still refuses a client that may not send its command any more, by what this node
// knows now.
func (u *Users) Still(c *core.Client, args []string) (refusal resp.Reply) {
	judge := c.Judge()
	if judge == nil {
		return resp.Reply{}
	}
	spec, refusal := u.cfg.Table().Resolve(args)
	if spec == nil {
		return refusal
	}
	if why, ok := judge.Judge(spec, args); !ok {
		u.Denied(c, false, judge.Name(), why)
		return resp.Error(why.Error(judge.Name()))
	}
	return resp.Reply{}
}

func (u *Users) setUser(c *core.Client, args []string) resp.Reply {
	name := args[2]
	if aclstate.HasBlank(name) {
		return resp.Error("ERR Usernames can't contain spaces or null characters")
	}
	rules, bad := aclstate.JoinSelectors(args[3:])
	if bad != "" {
		return resp.Error("ERR Unmatched parenthesis in acl selector starting at '" + resputil.OneLine(bad) + "'.")
	}
	parser := u.parser()
	reply := u.change(c, args, func(known map[string]*aclstate.User) (map[string]string, resp.Reply) {
		user := parser.NewUser(name)
		if was := known[name]; was != nil {
			user = was.Clone()
		}
		for _, rule := range rules {
			if wrong := parser.Apply(user, rule); wrong != "" {
				return nil, resp.Error("ERR Error in ACL SETUSER modifier '" + resputil.OneLine(rule) + "': " + wrong)
			}
		}
		return map[string]string{name: user.String()}, resp.Reply{}
	})
	if reply.IsError() {
		return reply
	}
	return resp.OK
}

// SetPassword is CONFIG SET requirepass, the command args of c: the user default has
// this password and no other, or with "" takes any.
func (u *Users) SetPassword(c *core.Client, args []string, password string) resp.Reply {
	reply := u.change(c, args, func(known map[string]*aclstate.User) (map[string]string, resp.Reply) {
		user := known[core.DefaultUser].WithPassword(password)
		return map[string]string{user.Name(): user.String()}, resp.Reply{}
	})
	if reply.IsError() {
		return reply
	}
	return resp.OK
}

// delUser ends the caller's own connection after the reply, if it is one of a user
// that goes.
func (u *Users) delUser(c *core.Client, args []string) resp.Reply {
	names := args[2:]
	if slices.Contains(names, core.DefaultUser) {
		return resp.Error("ERR The 'default' user cannot be removed")
	}
	ends := slices.Contains(names, c.State().User)
	if ends {
		c.Change(func(s *core.ClientState) { s.Closing = true })
	}
	removed := map[string]string{}
	reply := u.change(c, args, func(known map[string]*aclstate.User) (map[string]string, resp.Reply) {
		clear(removed)
		for _, name := range names {
			if known[name] != nil {
				removed[strings.Clone(name)] = ""
			}
		}
		return removed, resp.Reply{}
	})
	if reply.IsError() {
		if ends {
			c.Change(func(s *core.ClientState) { s.Closing = false })
		}
		return reply
	}
	return resp.Int(int64(len(removed)))
}

const noFile = "ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store users in the Redis configuration."

func (u *Users) save(*core.Client, []string) resp.Reply {
	var content strings.Builder
	rules := map[string]string{}
	for _, user := range u.sorted() {
		content.WriteString(lineOf(user) + "\n")
		rules[user.Name()] = user.String()
	}
	switch err := u.cfg.Save(content.String()); {
	case err == ErrNoFile:
		return resp.Error(noFile)
	case err != nil:
		return resp.Error("ERR There was an error trying to save the ACLs: " + resputil.OneLine(err.Error()))
	}
	u.cfg.Filed(rules, true)
	return resp.OK
}

// load replaces the users of the cluster by those of the file, all or none. A file
// that does not speak of the user default leaves it without a password, as in
// Redis.
func (u *Users) load(c *core.Client, args []string) resp.Reply {
	file, content, err := u.cfg.Load()
	switch {
	case err == ErrNoFile:
		return resp.Error(noFile)
	case err != nil:
		return resp.Error("ERR Error loading ACLs: " + resputil.OneLine(err.Error()))
	}
	loaded, wrong := u.parseFile(file, content)
	if wrong != "" {
		return resp.Error("ERR " + resputil.OneLine(wrong) + "WARNING: ACL errors detected, no change to the previously active ACL rules was performed")
	}
	reply := u.change(c, args, func(known map[string]*aclstate.User) (map[string]string, resp.Reply) {
		rules := maps.Clone(loaded)
		rules[core.DefaultUser] = cmp.Or(loaded[core.DefaultUser], defaultuser.OpenRules)
		for name := range known {
			if _, stays := rules[name]; !stays {
				rules[name] = ""
			}
		}
		return rules, resp.Reply{}
	})
	if reply.IsError() {
		return reply
	}
	u.cfg.Filed(loaded, false)
	return resp.OK
}

// parseFile reads a file of users: lines as ACL LIST shows them, and empty ones. As
// in Redis a single blank stands between two words: behind "user" a second one means
// the user without a name.
func (u *Users) parseFile(file, content string) (rules map[string]string, wrong string) {
	rules = map[string]string{}
	parser := u.parser()
	number := 0
	for line := range strings.Lines(content) {
		number++
		line = strings.Trim(line, " \t\r\n")
		words := strings.Split(line, " ")
		switch {
		case line == "":
			continue
		case words[0] != "user" || len(words) < 2:
			wrong += fmt.Sprintf("%s:%d should start with user keyword followed by the username. ", file, number)
			continue
		case rules[words[1]] != "":
			wrong += fmt.Sprintf("WARNING: Duplicate user '%s' found on line %d. ", words[1], number)
			continue
		}
		each, bad := aclstate.JoinSelectors(words[2:])
		if bad != "" {
			wrong += fmt.Sprintf("%s:%d: Unmatched parenthesis in selector definition.", file, number)
		}
		user, told := parser.NewUser(words[1]), false
		for i, rule := range each {
			switch why := parser.Apply(user, rule); {
			case why == aclstate.UnknownName: // which is no password
				wrong += fmt.Sprintf("%s:%d: Error in applying operation '%s': %s. ", file, number, rule, why)
			case why != "" && !told: // what comes after it may be wrong only because of it
				wrong += fmt.Sprintf("%s:%d: %s. See %s. ", file, number, why, nameRule(user.Name(), each, i))
				told = true
			}
		}
		rules[user.Name()] = user.String()
	}
	return rules, wrong
}

// nameRule identifies rules[i] in an error, which may be logged. It never shows a password, nor
// an unknown word: that may be a password without its ">", or the rest of one with a space.
func nameRule(user string, rules []string, i int) string {
	rule, position := rules[i], 1
	for _, earlier := range rules[:i] {
		if earlier != "" {
			position++
		}
	}
	name := fmt.Sprintf("rule %d of user '%s'", position, user)
	const passwordMarks = "><#!"
	switch first := rule[:1]; {
	case strings.Contains(passwordMarks, first):
		return name + ", '" + first + "...'"
	case strings.Contains("+-~%&(", first) && !strings.ContainsAny(rule, passwordMarks):
		return name + ", '" + rule + "'"
	}
	return name + ", which may hold a password"
}
