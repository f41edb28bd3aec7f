package syntax

import (
	"strings"
	"testing"
)

// show writes a parsed syntax in a form that tells optional (?), repeated (+),
// alternatives (a/b) and blocks {a b} apart.
func show(list []Argument) string {
	texts := make([]string, len(list))
	for i, a := range list {
		text := a.Name
		switch {
		case a.Kind == "pure-token":
			text = a.Token
		case a.Kind == "oneof":
			text = "(" + strings.ReplaceAll(show(a.Parts), " ; ", "/") + ")"
		case a.Kind == "block":
			text = "{" + strings.ReplaceAll(show(a.Parts), " ; ", " ") + "}"
		}
		if a.Token != "" && a.Kind != "pure-token" {
			text = a.Token + "=" + text
		}
		if a.Multiple {
			text += "+"
		}
		if a.Optional {
			text += "?"
		}
		texts[i] = text
	}
	return strings.Join(texts, " ; ")
}

func TestParse(t *testing.T) {
	for syntax, want := range map[string]string{
		"":                                     "",
		"key":                                  "key",
		"key value":                            "key ; value",
		"key [key ...]":                        "key+",
		"key value [key value ...]":            "{key value}+",
		"[message]":                            "message?",
		"[ASYNC | SYNC]":                       "(ASYNC/SYNC)?",
		"<ON | OFF>":                           "(ON/OFF)",
		"[command-name [command-name ...]]":    "command-name+?",
		"cursor [MATCH pattern] [COUNT n]":     "cursor ; MATCH=pattern? ; COUNT=n?",
		"key [EX s | PX ms | KEEPTTL] [GET]":   "key ; (EX=s/PX=ms/KEEPTTL)? ; GET?",
		"key min max [LIMIT offset count]":     "key ; min ; max ; LIMIT={offset count}?",
		"[AGGREGATE <SUM | MIN>] [WITHSCORES]": "AGGREGATE=(SUM/MIN)? ; WITHSCORES?",
		"[username] password":                  "username? ; password",
		"[TYPE <A | B>] [ID id [id ...]]":      "TYPE=(A/B)? ; ID=id+?",
		"[v [AUTH u p] [SETNAME n]]":           "{v AUTH={u p}? SETNAME=n?}?",
		"numkeys key [key ...] <LEFT|RIGHT>":   "numkeys ; key+ ; (LEFT/RIGHT)",
		"key [member ...]":                     "key ; member+?",
	} {
		if got := show(Parse(syntax)); got != want {
			t.Errorf("%q: %s, want %s", syntax, got, want)
		}
	}
}
