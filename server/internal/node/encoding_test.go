package node

import (
	"strings"
	"testing"

	aclstate "coordd/commands/state/acl"
)

func TestByteOrderMarks(t *testing.T) {
	wide := func(ascii string) string { return strings.Join(strings.Split(ascii, ""), "\x00") }
	for encoding, encode := range map[string]func(string) string{
		"UTF-8":    func(s string) string { return "\xef\xbb\xbf" + s },
		"UTF-16LE": func(s string) string { return "\xff\xfe" + wide(s) + "\x00" },
		"UTF-16BE": func(s string) string { return "\xfe\xff\x00" + wide(s) },
	} {
		for flag, content := range map[string]string{
			"--config": "maxclients 5\r\nrequirepass pw\r\n", "--requirepass-file": "pw\r\n", "--aclfile": "user default on >pw\r\n",
		} {
			t.Run(encoding+flag, func(t *testing.T) {
				args := []string{"--dir", t.TempDir(), flag, writeFile(t, "file", encode(content))}
				n, err := New(mustParse(t, args), Options{})
				if err != nil {
					t.Fatal(err)
				}
				if !strings.Contains(n.users.DefaultUser(false).Rules, aclstate.HashPassword("pw")) {
					t.Error("the password is not pw")
				}
				if flag != "--config" {
					return
				}
				if err := n.settings.Rewrite(map[string]string{"maxclients": "6"}); err != nil {
					t.Fatal(err)
				}
				if got := mustParse(t, args).Runtime["maxclients"]; got != "6" {
					t.Errorf("maxclients is %s after CONFIG REWRITE, want 6", got)
				}
			})
		}
	}
}

func TestLineEndingsAndBlankLines(t *testing.T) {
	for flag, content := range map[string]string{
		"--config":           "# a comment\rrequirepass pw\r",
		"--requirepass-file": "\npw\r\n  \r\n",
	} {
		if got := mustParse(t, []string{flag, writeFile(t, "file", content)}).Requirepass; got != "pw" {
			t.Errorf("%s: the password is %q, want pw", flag, got)
		}
	}
}
