package shared

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"coordd/commands"
	"coordd/commands/state/decided"
	"coordd/frontend/acl"
	"coordd/frontend/config"
	"coordd/internal/textfile"
	"coordd/raftfsm"
	"coordd/store"
)

// File names in the data directory.
const (
	settingsFile = "settings.json"
	usersFile    = "users.json"
)

// Copy is one copy of the cluster's settings and users.
type Copy struct {
	Settings config.Decided
	Users    acl.Decided
}

// StoredIn returns the first group's copy, and whether it is sealed.
func StoredIn(e *commands.Engine) (c Copy, sealed bool) {
	e.Inspect(0, func(tx *store.Tx) {
		c = Copy{decided.ReadSettings(tx), decided.ReadUsers(tx)}
		sealed = decided.IsSealed(tx)
	})
	return c, sealed
}

// FromRegistry returns the copy among a registry's values, if there is one.
func FromRegistry(values map[string]string) (c Copy, found bool) {
	ts := NewTables()
	for _, name := range slices.Sorted(maps.Keys(values)) {
		ts.Settings.Observe(name, values[name])
		ts.Users.Observe(name, values[name])
	}
	s, u := ts.Settings.Content(), ts.Users.Content()
	return Copy{config.Decided{Index: s.Version, Values: s.Values}, acl.Decided{Index: u.Version, Users: u.Values}}, ts.Exist()
}

// Registry is the inverse of FromRegistry.
func (c *Copy) Registry() map[string]string {
	return NewTables().Encode(Content{c.Settings.Index, c.Settings.Values}, Content{c.Users.Index, c.Users.Users})
}

// WriteCache writes c to a data directory.
func (c *Copy) WriteCache(dir string) error {
	return errors.Join(textfile.WriteJSON(filepath.Join(dir, settingsFile), c.Settings), textfile.WriteJSON(filepath.Join(dir, usersFile), c.Users))
}

// ReadCache returns the copy in a data directory. A missing or unreadable part has version 0.
func ReadCache(dir string) (Copy, error) {
	s, _, errSettings := readCached[config.Decided](dir, settingsFile)
	u, _, errUsers := readCached[acl.Decided](dir, usersFile)
	return Copy{s, u}, cmp.Or(errSettings, errUsers)
}

// CheckCache verifies the files of this package.
func CheckCache(dir string) []raftfsm.Finding {
	return slices.Concat(
		checkCached[config.Decided](dir, settingsFile, "cached cluster settings"), checkCached[acl.Decided](dir, usersFile, "cached ACL users"),
		checkCached[configured](dir, configuredFile, "the configuration of the last start"),
	)
}

func checkCached[T any](dir, file, what string) []raftfsm.Finding {
	switch _, found, err := readCached[T](dir, file); {
	case err != nil:
		return []raftfsm.Finding{{Path: file, Bad: true, Text: err.Error()}}
	case !found:
		return nil
	}
	return []raftfsm.Finding{{Path: file, Text: what}}
}

func readCached[T any](dir, file string) (value T, found bool, err error) {
	path := filepath.Join(dir, file)
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return value, false, nil
	} else if err != nil {
		return value, false, err
	}
	if err := json.Unmarshal(content, &value); err != nil {
		return *new(T), false, fmt.Errorf("%s is corrupt: %w; move it away and restart to rebuild it from the log (stored passwords are not enforced until then)", path, err)
	}
	return value, true, nil
}
