package config

import (
	"crypto/tls"
	"fmt"
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/internal/features"
)

// eventLetters are the classes of keyspace events in the order in which Redis
// shows them. A stands for all that are no misses, no new keys and no kind of channel.
var eventLetters = []struct {
	letter byte
	class  core.EventClass
}{
	{'g', core.GenericEvents}, {'$', core.StringEvents}, {'l', core.ListEvents}, {'s', core.SetEvents},
	{'h', core.HashEvents}, {'z', core.ZSetEvents}, {'x', core.ExpiredEvents}, {'e', core.EvictedEvents},
	{'t', core.StreamEvents}, {'d', core.ModuleEvents}, {'n', core.NewKeyEvents},
	{'K', core.EventsByKey}, {'E', core.EventsByName}, {'m', core.MissEvents},
	{'S', core.SubkeysByKey}, {'T', core.SubkeysByName}, {'I', core.SubkeysByItem}, {'V', core.SubkeysByNameAndKey},
}

const allEvents = core.GenericEvents | core.StringEvents | core.ListEvents | core.SetEvents |
	core.HashEvents | core.ZSetEvents | core.ExpiredEvents | core.EvictedEvents |
	core.StreamEvents | core.ModuleEvents

// Events are the classes that a value of notify-keyspace-events names; ok is
// false where it holds a letter that is none of them.
func Events(value string) (classes core.EventClass, ok bool) {
	for i := range len(value) {
		at := strings.IndexByte(eventAlphabet, value[i])
		switch {
		case value[i] == 'A':
			classes |= allEvents
		case at < 0:
			return 0, false
		default:
			classes |= eventLetters[at].class
		}
	}
	return classes, true
}

// eventAlphabet are the letters of eventLetters.
const eventAlphabet = "g$lshzxetdnKEmSTIV"

// eventClasses parses notify-keyspace-events.
func eventClasses(text, _ string) (value, wrong string) {
	classes, ok := Events(text)
	if !ok {
		return "", "Invalid event class character. Use 'Ag$lshzxeKEtmdn'."
	}
	if classes&allEvents == allEvents {
		value = "A"
		classes &^= allEvents
	}
	for _, l := range eventLetters {
		if classes&l.class != 0 {
			value += string(l.letter)
		}
	}
	return value, ""
}

// OutputLimit is what client-output-buffer-limit says of one class of clients,
// in bytes; 0 is no limit.
type OutputLimit struct {
	Hard, Soft  int64
	SoftSeconds int64
}

// outputClasses are the classes of clients in the order in which Redis shows them.
var outputClasses = []string{"normal", "slave", "pubsub"}

// outputLimits reads quadruples of class, hard limit, soft limit and seconds.
func outputLimits(words []string) (limits map[string]OutputLimit, wrong string) {
	if len(words)%4 != 0 {
		return nil, "Wrong number of arguments in buffer limit configuration."
	}
	limits = map[string]OutputLimit{}
	for ; len(words) > 0; words = words[4:] {
		class := strings.ToLower(words[0])
		if class == "replica" {
			class = "slave"
		}
		hard, okHard := ParseSize(words[1])
		soft, okSoft := ParseSize(words[2])
		seconds, err := strconv.ParseInt(words[3], 10, 32)
		switch {
		case class != "normal" && class != "slave" && class != "pubsub":
			return nil, "Invalid client class specified in buffer limit configuration."
		case !okHard || !okSoft || hard < 0 || soft < 0 || err != nil || seconds < 0:
			return nil, "Error in hard, soft or soft_seconds setting in buffer limit configuration."
		}
		limits[class] = OutputLimit{hard, soft, seconds}
	}
	return limits, ""
}

// OutputLimits are the limits by class ("normal", "slave", "pubsub") that a
// value of client-output-buffer-limit holds.
func OutputLimits(value string) map[string]OutputLimit {
	limits, _ := outputLimits(strings.Fields(value)) // was checked when it was set
	return limits
}

// bufferLimits parses client-output-buffer-limit: classes that are not
// named keep what they have.
func bufferLimits(text, now string) (value, wrong string) {
	changed, wrong := outputLimits(strings.Fields(text))
	if isBlank(text) {
		wrong = "Wrong number of arguments in buffer limit configuration."
	}
	if wrong != "" {
		return "", wrong
	}
	limits := OutputLimits(now)
	var parts []string
	for _, class := range outputClasses {
		l, ok := changed[class]
		if !ok {
			l = limits[class]
		}
		for _, n := range []int64{l.Hard, l.Soft, l.SoftSeconds} {
			class += " " + strconv.FormatInt(n, 10)
		}
		parts = append(parts, class)
	}
	return strings.Join(parts, " "), ""
}

// TLSVersions are the versions that a value of tls-protocols names, as the
// numbers that TLS has for them; for "" those that are offered by themselves.
func TLSVersions(value string) (least, most uint16) {
	for _, word := range strings.Fields(value) {
		v := tlsVersions[strings.ToLower(word)]
		if least == 0 || v < least {
			least = v
		}
		most = max(most, v)
	}
	if least == 0 {
		return tls.VersionTLS12, tls.VersionTLS13
	}
	return least, most
}

var tlsVersions = map[string]uint16{"tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13}

// tlsProtocols parses tls-protocols.
func tlsProtocols(text, _ string) (value, wrong string) {
	for _, word := range strings.Fields(text) {
		if tlsVersions[strings.ToLower(word)] == 0 {
			return "", "argument must be TLSv1.2, TLSv1.3 or both: older versions can be broken, and are not offered"
		}
	}
	return strings.Clone(text), ""
}

// versionLimit is 0, or a feature version at which a node can serve.
var versionLimit = &Kind{Syntax: "N", Max: maxInt, parse: func(text, current string) (value, wrong string) {
	value, wrong = number(0, maxInt).parse(text, current)
	if n, _ := strconv.Atoi(value); n > 0 && n < features.Oldest {
		return "", fmt.Sprintf("argument must be 0, or at least %d: this release cannot keep a rollback window for a release before 0.9.0, "+
			"so copy the data directories instead", features.Oldest)
	}
	return value, wrong
}}
