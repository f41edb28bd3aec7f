package transcript

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// explainedByLag reports whether got differs from want by no more than lag
// allows. lag is the real time that has passed beyond the waits in the file.
func (s *Step) explainedByLag(got, want []string, lag time.Duration) bool {
	if len(s.Args) > 0 && strings.EqualFold(s.Args[0], "TTL") {
		return ttlDecayed(got, want, int64(lag.Round(time.Second)/time.Second))
	}
	return s.Within > 0 && near(got, want, s.Within+lag.Milliseconds())
}

// ttlDecayed reports whether a TTL reply can fall from want to got within seconds.
func ttlDecayed(got, want []string, seconds int64) bool {
	const expired = -2
	is, gotInteger := integer(got)
	was, wantInteger := integer(want)
	if !gotInteger || !wantInteger || was < 0 || seconds == 0 {
		return false
	}
	least := max(was-seconds, 0)
	return least <= is && is <= was || is == expired && least == 0
}

func integer(reply []string) (n int64, ok bool) {
	_, err := fmt.Sscanf(strings.Join(reply, "\n"), "(integer) %d", &n)
	return n, err == nil
}

var stretchableForm = regexp.MustCompile(`^\{([0-9]+)ms\}$`)

// readStretchable replaces each {50ms} argument with its number and records its position.
func (s *Step) readStretchable() error {
	for i, arg := range s.Args {
		m := stretchableForm.FindStringSubmatch(arg)
		if m == nil || i == 0 {
			continue
		}
		ms, err := strconv.ParseInt(m[1], 10, 32)
		if err != nil {
			return err
		}
		s.Args[i] = m[1]
		s.stretchArgs = append(s.stretchArgs, durationArg{i, ms})
	}
	return nil
}

// durationArg is an argument written as {50ms}.
type durationArg struct {
	index int
	ms    int64
}

// stretch makes every duration in braces extra ms longer than it is written.
func (f *File) stretch(extra int64) {
	for i := range f.Steps {
		s := &f.Steps[i]
		for _, arg := range s.stretchArgs {
			s.Args[arg.index] = strconv.FormatInt(arg.ms+extra, 10)
		}
		if s.stretchWait {
			s.Advance += extra - s.stretchedBy
			s.stretchedBy = extra
		}
	}
}
