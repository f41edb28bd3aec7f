package dashboard

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"coordd/internal/excerpt"
	"coordd/internal/resputil"
	"coordd/resp"
)

const (
	maxShownBytes = 200
	maxIDBytes    = 4096 // longer names do not fit in a URL
	maxExactInt   = 1<<53 - 1
)

// display makes any bytes readable: it escapes what is invalid, invisible or changes the
// text direction, and truncates long values.
func display(s string) string {
	suffix := ""
	if len(s) > maxShownBytes {
		end := maxShownBytes
		for end > maxShownBytes-utf8.UTFMax && !utf8.RuneStart(s[end]) {
			end--
		}
		s, suffix = s[:end], fmt.Sprintf("… (%d bytes)", len(s))
	}
	return escape(s) + suffix
}

// escape is display without truncation.
func escape(s string) string {
	quoted := strconv.Quote(s)
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

// escapeLines is escape for a text such as a stack trace, which keeps its lines and their indentation.
func escapeLines(s string) string {
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\t", "    ").Replace(s), "\n")
	for i, line := range lines {
		lines[i] = escape(line)
	}
	return strings.Join(lines, "\n")
}

// toJSON converts a reply for display. Doubles and integers that JavaScript would round
// become strings. A map with a name also gets an id, by which requests refer to that key.
func toJSON(r resp.Reply) any {
	switch r.Kind {
	case resp.IntKind:
		if r.Int > maxExactInt {
			return strconv.FormatInt(r.Int, 10)
		}
		return r.Int
	case resp.DoubleKind:
		return r.Digits()
	case resp.ArrayKind:
		return toList(r.Elems)
	case resp.MapKind:
		return toObject(r)
	}
	return display(r.Str)
}

func toList(replies []resp.Reply) []any {
	list := make([]any, len(replies))
	for i, r := range replies {
		list[i] = toJSON(r)
	}
	return list
}

func toObject(m resp.Reply) map[string]any {
	object := map[string]any{}
	for i := 0; i < len(m.Elems); i += 2 {
		name, value := m.Elems[i].Str, m.Elems[i+1]
		object[name] = toJSON(value)
		if name == "name" && len(value.Str) <= maxIDBytes {
			object["id"] = base64.RawURLEncoding.EncodeToString([]byte(value.Str))
		}
	}
	return object
}

// toJobs is toList for maps with an item. Of long items it also shows the places where they differ.
func toJobs(jobs []resp.Reply) []any {
	items := make([]string, len(jobs))
	for i, job := range jobs {
		items[i] = resputil.Field(job, "item").Str
	}
	list := make([]any, len(jobs))
	for i, text := range excerpt.Distinct(items, maxShownBytes, "…") {
		size := max(int64(len(items[i])), resputil.Field(jobs[i], "item-bytes").Int)
		shown := escape(text)
		if size > maxShownBytes {
			shown += fmt.Sprintf(" (%d bytes)", size)
		}
		object := toObject(jobs[i])
		object["item"] = shown
		list[i] = object
	}
	return list
}

// key returns the key that the id parameter names.
func (r request) key() (string, error) {
	key, err := base64.RawURLEncoding.DecodeString(r.FormValue("id"))
	if err != nil || !r.Form.Has("id") {
		return "", errors.New("ERR id must be a key in unpadded base64url")
	}
	return string(key), nil
}
