package settings

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"coordd/frontend/config"
)

// MaxVoters is the largest initial cluster. More voters slow every write for little gain.
const MaxVoters = 9

// field binds a setting to a typed variable. set parses a value; show formats it for
// CONFIG GET.
type field struct {
	set  func(text string) error
	show func() string
}

func text(p *string) field {
	return field{
		set:  func(text string) error { *p = text; return nil },
		show: func() string { return *p },
	}
}

func integer(p *int, lo, hi int) field {
	return field{
		set: func(text string) error {
			n, err := strconv.Atoi(text)
			if err != nil || n < lo || n > hi {
				return fmt.Errorf("%q is not an integer from %d to %d", text, lo, hi)
			}
			*p = n
			return nil
		},
		show: func() string { return strconv.Itoa(*p) },
	}
}

func oneOf(p *string, words ...string) field {
	return field{
		set: func(text string) error {
			if !slices.Contains(words, text) {
				return fmt.Errorf("%q is not one of %s", text, strings.Join(words, ", "))
			}
			*p = text
			return nil
		},
		show: func() string { return *p },
	}
}

// logLevel is shown by CONFIG GET as the closest Redis level.
func logLevel(p *string) field {
	f := oneOf(p, "debug", "info", "warn", "error")
	f.show = func() string {
		switch *p {
		case "debug":
			return "debug"
		case "info":
			return "notice"
		case "warn":
			return "warning"
		default:
			return "nothing" // the only Redis level above warning
		}
	}
	return f
}

func name(p *string) field {
	return field{
		set: func(text string) error {
			other := func(r rune) bool {
				return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_", r)
			}
			if text == "" || strings.ContainsFunc(text, other) {
				return fmt.Errorf("%q is not a name of letters, digits, and . - _", text)
			}
			*p = text
			return nil
		},
		show: func() string { return *p },
	}
}

// duration takes Go's form, with a unit.
func duration(p *time.Duration, lo, hi time.Duration) field {
	return field{
		set: func(text string) error {
			d, err := time.ParseDuration(text)
			if err != nil {
				return fmt.Errorf("%q is not a duration with a unit, such as 10s or 500ms", text)
			}
			if d < lo || d > hi {
				return fmt.Errorf("%q is not between %v and %v", text, lo, hi)
			}
			*p = d
			return nil
		},
		show: func() string { return p.String() },
	}
}

// seconds takes a whole number without a unit, as Redis does.
func seconds(hi int) field {
	f := integer(new(int), 0, hi)
	return field{
		set: func(text string) error {
			if f.set(text) != nil {
				return fmt.Errorf("%q is not a whole number of seconds, 0 or more", text)
			}
			return nil
		},
		show: f.show,
	}
}

// size takes Redis's memory units: k is 1000, kb is 1024, and so on; any case.
func size(p *int64, lo int64) field {
	return field{
		set: func(text string) error {
			n, err := parseSize(text)
			if err != nil {
				return err
			}
			if n < lo {
				return fmt.Errorf("%q is less than %d bytes", text, lo)
			}
			*p = n
			return nil
		},
		show: func() string { return strconv.FormatInt(*p, 10) },
	}
}

// parseSize is config.ParseSize, but requires a number that fits.
func parseSize(text string) (int64, error) {
	n, ok := config.ParseSize(text)
	switch {
	case !ok || !strings.ContainsFunc(text, unicode.IsDigit):
		return 0, fmt.Errorf("%q is not a size, such as 1048576, 512mb or 1gb", text)
	case n < 0:
		return 0, fmt.Errorf("%q is too large", text)
	}
	return n, nil
}

// Listen addresses may be wildcards; advertised addresses may not.
const (
	mayBeWildcard  = true
	mustBeDialable = false
)

func address(p *string, wildcardAllowed bool) field {
	return field{
		set: func(text string) error {
			host, _, err := splitAddress(text)
			if err != nil {
				return err
			}
			if isWildcard(host) && !wildcardAllowed {
				return fmt.Errorf("%q is a wildcard address and cannot be dialed: use a specific host", text)
			}
			*p = text
			return nil
		},
		show: func() string { return *p },
	}
}

func addressList(p *[]string) field {
	return field{
		set: func(text string) error {
			var list []string
			for _, part := range strings.Split(text, ",") {
				var one string
				if err := address(&one, mustBeDialable).set(strings.TrimSpace(part)); err != nil {
					return err
				}
				if slices.Contains(list, one) {
					return fmt.Errorf("%q is listed twice", one)
				}
				list = append(list, one)
			}
			*p = list
			return nil
		},
		show: func() string { return strings.Join(*p, ",") },
	}
}

// splitAddress takes HOST:PORT apart; the host may be empty.
func splitAddress(text string) (host string, port int, err error) {
	host, digits, err := net.SplitHostPort(text)
	if err != nil || strings.ContainsAny(host, " \t/,") {
		return "", 0, fmt.Errorf("%q is not HOST:PORT", text)
	}
	port, err = strconv.Atoi(digits)
	if err != nil || port < 1 || port > 65535 {
		return "", 0, fmt.Errorf("%q has no port from 1 to 65535", text)
	}
	return host, port, nil
}

// isWildcard tells whether host means every address of the machine.
func isWildcard(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}
