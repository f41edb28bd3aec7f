package script

import (
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/commands/glob"
	"coordd/commands/script/lua"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/internal/rdb"
	"coordd/internal/resputil"
	"coordd/resp"
	"coordd/store"
)

func (h *host) functionSpecs() []core.Spec {
	return []core.Spec{
		{Name: "fcall", Arity: -3, Flags: runs, Traits: trait.MayPublish | trait.Script | trait.UsesFunctions, Keys: afterCount, KeyLayout: modifiesKeys, Since: "7.0.0", Syntax: "function numkeys [key [key ...]] [arg [arg ...]]", Summary: "Calls a function.", Data: h.fcall},
		{Name: "fcall_ro", Arity: -3, Flags: runsRead, Traits: trait.Script | trait.UsesFunctions, Keys: afterCount, KeyLayout: readsKeys, Since: "7.0.0", Syntax: "function numkeys [key [key ...]] [arg [arg ...]]", Summary: "Calls a function that only reads.", Data: h.fcallRO},
		{Name: "function", Arity: -2, Traits: trait.UsesFunctions, Since: "7.0.0", Summary: "Manages function libraries."},
		{Name: "function|delete", Arity: 3, Flags: changes, Traits: trait.ReplacesScripts, Categories: []string{"write"}, Since: "7.0.0", Syntax: "library-name", Summary: "Deletes a library and its functions.", Data: functionDelete},
		{Name: "function|dump", Arity: 2, Flags: core.Read | core.NoScript, Since: "7.0.0", Summary: "Returns all libraries in the form that FUNCTION RESTORE takes.", Data: functionDump},
		{Name: "function|flush", Arity: -2, Flags: changes, Traits: trait.ReplacesScripts, Categories: []string{"write"}, Since: "7.0.0", Syntax: "[ASYNC | SYNC]", Summary: "Deletes all libraries.", Data: functionFlush},
		{Name: "function|help", Arity: 2, Flags: core.Loading | core.Stale, Since: "7.0.0", Summary: "Lists the subcommands.", Conn: h.help("function")},
		{Name: "function|kill", Arity: 2, Flags: core.NoScript, Since: "7.0.0", Summary: "Drops runaway functions that have not started yet.", Conn: h.kill},
		{Name: "function|list", Arity: -2, Flags: core.Read | core.NoScript | core.NonDeterministicOrder, Since: "7.0.0", Syntax: "[LIBRARYNAME pattern] [WITHCODE]", Summary: "Lists libraries and their functions.", Data: functionList},
		{Name: "function|load", Arity: -3, Flags: changes | core.DenyOOM, Traits: trait.ReplacesScripts, Categories: []string{"write"}, Since: "7.0.0", Syntax: "[REPLACE] function-code", Summary: "Loads a library.", Data: h.functionLoad},
		{Name: "function|restore", Arity: -3, Flags: changes | core.DenyOOM, Traits: trait.ReplacesScripts, Categories: []string{"write"}, Since: "7.0.0", Syntax: "serialized-value [FLUSH | APPEND | REPLACE]", Summary: "Restores libraries from a FUNCTION DUMP payload.", Data: h.functionRestore},
		{Name: "function|stats", Arity: 2, Flags: core.Read | core.NoScript | core.NonDeterministic, Since: "7.0.0", Summary: "Counts libraries and functions.", Data: functionStats},
	}
}

// Errors of functions.
var (
	errNoFunction    = resp.Error("ERR Function not found")
	errNumKeys       = resp.Error("ERR Bad number of keys provided")
	errNoLibrary     = resp.Error("ERR Library not found")
	errFunctionFlush = resp.Error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
	errFooter        = resp.Error("ERR DUMP payload version or checksum are wrong")
	errPayload       = resp.Error("ERR failed loading the given functions payload")
	errNoPattern     = resp.Error("ERR library name argument was not given")
)

func (h *host) fcall(tx *store.Tx, args []string) resp.Reply { return h.callFunction(tx, args, false) }

func (h *host) fcallRO(tx *store.Tx, args []string) resp.Reply { return h.callFunction(tx, args, true) }

func (h *host) callFunction(tx *store.Tx, args []string, readOnly bool) resp.Reply {
	system := tx.On(store.System)
	f, ok := functionOf(system, args[1])
	if !ok {
		return errNoFunction
	}
	keys, rest, refusal := cutKeys(args)
	switch {
	case refusal.Str == resputil.ErrNotInteger.Str:
		return errNumKeys
	case refusal.IsError():
		return refusal
	}
	if refusal := h.permit(tx, f.flags, readOnly); refusal.IsError() {
		return refusal
	}
	text, _ := field(system, functionsKey, f.library)
	s, refusal := h.compileLibrary(tx, text)
	if s == nil {
		return refusal
	}
	r := h.runFor(tx, f.name, f.flags, keys, readOnly)
	return r.with(func(m *lua.Machine) lua.Value {
		callback := r.load(m, s).find(f.name).callback
		return first(m.Call(callback, array(m, keys), array(m, rest)))
	})
}

func (h *host) functionLoad(tx *store.Tx, args []string) resp.Reply {
	replace := false
	for _, word := range args[2 : len(args)-1] {
		if !strings.EqualFold(word, "replace") {
			return failure("ERR Unknown option given: " + word)
		}
		replace = true
	}
	text := args[len(args)-1]
	name, _, why := parseMetadata(text)
	if why != "" {
		return failure("ERR " + why)
	}
	system := tx.On(store.System)
	if _, ok := field(system, functionsKey, name); ok && !replace {
		return failure("ERR Library '" + name + "' already exists")
	}
	budget := loadLimitsAt(tx)
	l, refusal := h.inspect(tx, text, &budget)
	if l == nil {
		return refusal
	}
	if refusal := collision(system, l, func(library string) bool { return library == name }); refusal.IsError() {
		return refusal
	}
	removeLibrary(system, name)
	addLibrary(system, name, text, l)
	return resp.Bulk(name)
}

func functionDelete(tx *store.Tx, args []string) resp.Reply {
	if !removeLibrary(tx.On(store.System), args[2]) {
		return errNoLibrary
	}
	return resp.OK
}

func functionFlush(tx *store.Tx, args []string) resp.Reply {
	switch {
	case len(args) > 3:
		return errSubcommand(args)
	case len(args) == 3 && !strings.EqualFold(args[2], "sync") && !strings.EqualFold(args[2], "async"):
		return errFunctionFlush
	}
	flushLibraries(tx.On(store.System))
	return resp.OK
}

// errSubcommand is the answer to a subcommand that counts its arguments itself.
func errSubcommand(args []string) resp.Reply {
	return failure("ERR unknown subcommand or wrong number of arguments for '" + args[1] + "'. Try FUNCTION HELP.")
}

func functionStats(tx *store.Tx, _ []string) resp.Reply {
	system := tx.On(store.System)
	libraries, _ := system.Hash(functionsKey)
	names, _ := system.Hash(namesKey)
	return resp.Map(
		resp.Bulk("running_script"), resp.Null,
		resp.Bulk("engines"), resp.Map(resp.Bulk(engineName), resp.Map(
			resp.Bulk("libraries_count"), resp.Int(int64(libraries.Len())),
			resp.Bulk("functions_count"), resp.Int(int64(names.Len())),
		)),
	)
}

const engineName = "LUA"

func functionList(tx *store.Tx, args []string) resp.Reply {
	pattern, filtered, withCode := "", false, false
	for i := 2; i < len(args); i++ {
		switch {
		case !withCode && strings.EqualFold(args[i], "withcode"):
			withCode = true
		case !filtered && strings.EqualFold(args[i], "libraryname"):
			if i++; i == len(args) {
				return errNoPattern
			}
			pattern, filtered = strings.ToLower(args[i]), true
		default:
			return failure("ERR Unknown argument " + args[i])
		}
	}
	system := tx.On(store.System)
	functions := map[string][]function{}
	for _, f := range functionsOf(system) {
		functions[f.library] = append(functions[f.library], f)
	}
	var elems []resp.Reply
	for _, library := range librariesOf(system) {
		if filtered && !glob.Match(pattern, strings.ToLower(library[0])) {
			continue
		}
		page := []resp.Reply{
			resp.Bulk("library_name"), resp.Bulk(library[0]), resp.Bulk("engine"), resp.Bulk(engineName),
			resp.Bulk("functions"), resp.Array(pages(functions[library[0]])...),
		}
		if withCode {
			page = append(page, resp.Bulk("library_code"), resp.Bulk(library[1]))
		}
		elems = append(elems, resp.Map(page...))
	}
	return resp.Array(elems...)
}

// pages describe the functions of a library.
func pages(functions []function) []resp.Reply {
	var pages []resp.Reply
	for _, f := range functions {
		description := resp.Null
		if f.described {
			description = resp.Bulk(f.description)
		}
		var flags []resp.Reply
		for _, name := range f.flags.names {
			flags = append(flags, resp.Simple(name))
		}
		pages = append(pages, resp.Map(
			resp.Bulk("name"), resp.Bulk(f.name), resp.Bulk("description"), description, resp.Bulk("flags"), resp.Set(flags...)))
	}
	return pages
}

func functionDump(tx *store.Tx, _ []string) resp.Reply {
	var texts []string
	for _, library := range librariesOf(tx.On(store.System)) {
		chargeListing(tx, 2*len(library[1]))
		texts = append(texts, library[1])
	}
	return resp.Bulk(string(rdb.AppendFunctions(nil, texts)))
}

// mostUnpacked bounds what FUNCTION RESTORE makes of compressed texts, in bytes.
const mostUnpacked = 32 << 20

// arrival is a library that FUNCTION RESTORE brings.
type arrival struct {
	name, text string
	*loading
}

func (h *host) functionRestore(tx *store.Tx, args []string) resp.Reply {
	policy := "append"
	switch {
	case len(args) > 4:
		return errSubcommand(args)
	case len(args) == 4:
		policy = strings.ToLower(args[3])
	}
	if !slices.Contains([]string{"append", "replace", "flush"}, policy) {
		return failure("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.")
	}
	texts, err := decodeLibraries(tx, args[2])
	switch {
	case err == rdb.ErrFooter:
		return errFooter
	case err != nil:
		return errPayload
	}
	arrivals, refusal := h.arrivals(tx, texts)
	if refusal.IsError() {
		return refusal
	}
	system := tx.On(store.System)
	if policy == "flush" {
		flushLibraries(system)
	} else if refusal := admit(system, arrivals, policy == "replace"); refusal.IsError() {
		return refusal
	}
	for _, a := range arrivals {
		removeLibrary(system, a.name)
		addLibrary(system, a.name, a.text, a.loading)
	}
	return resp.OK
}

func decodeLibraries(tx *store.Tx, payload string) ([]string, error) {
	switch feature := tx.FeatureVersion(); {
	case feature >= features.V7:
		return rdb.DecodeFunctions(payload, mostUnpacked)
	case feature >= features.V2:
		return rdb.DecodeFunctionsV6(payload, mostUnpacked)
	}
	return rdb.DecodeFunctionsV1(payload, mostUnpacked)
}

// arrivals loads libraries, which must not contradict one another.
func (h *host) arrivals(tx *store.Tx, texts []string) (list []arrival, refusal resp.Reply) {
	names, functions := map[string]bool{}, map[string]bool{}
	budget := loadLimits // of all together
	for _, text := range texts {
		name, _, why := parseMetadata(text)
		if why == "" && names[name] {
			why = "Library '" + name + "' already exists"
		}
		if why != "" {
			return nil, failure("ERR " + why)
		}
		names[name] = true
		l, refusal := h.inspect(tx, text, &budget)
		if l == nil {
			return nil, refusal
		}
		for _, f := range l.functions {
			if functions[strings.ToLower(f.name)] {
				return nil, failure("ERR Function " + f.name + " already exists")
			}
			functions[strings.ToLower(f.name)] = true
		}
		list = append(list, arrival{name, text, l})
	}
	return list, resp.Reply{}
}

// admit refuses libraries that contradict those there are.
func admit(system *store.Tx, arrivals []arrival, replace bool) resp.Reply {
	for _, a := range arrivals {
		if _, ok := field(system, functionsKey, a.name); ok && !replace {
			return failure("ERR Library " + a.name + " already exists")
		}
	}
	names := map[string]bool{}
	for _, a := range arrivals {
		names[a.name] = true
	}
	replaced := func(library string) bool { return names[library] }
	for _, a := range arrivals {
		if refusal := collision(system, a.loading, replaced); refusal.IsError() {
			return refusal
		}
	}
	return resp.Reply{}
}
