package dns

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

// Two groups have four pages each, of 30 ms. The last page of the second has the keys.
func TestSpellings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys, down, pages := []string{"Svc:Web", "Svc:WEB"}, false, 0
		s := newSpellings("Svc:", func() int { return 2 }, func(_ context.Context, group int, cursor string) ([]string, string, error) {
			time.Sleep(30 * time.Millisecond)
			pages++
			switch at, _ := strconv.Atoi(cursor); {
			case group == 2 && down:
				return nil, "", errors.New("no leader")
			case group == 2 && at == 3:
				return keys, "0", nil
			default:
				return nil, strconv.Itoa((at + 1) % 4), nil
			}
		})
		expect := func(when, want string) {
			t.Helper()
			if got := s.find(t.Context(), "Svc:web"); got != want {
				t.Errorf("%s: got %q, want %q", when, got, want)
			}
		}
		expect("after one step", "")
		if expect("at once", ""); pages != 4 {
			t.Errorf("two queries have read %d pages", pages)
		}
		time.Sleep(2 * time.Second)
		expect("after two steps", "Svc:Web")
		scan := func(when, want string) {
			t.Helper()
			time.Sleep(2 * time.Second)
			s.find(t.Context(), "")
			time.Sleep(2 * time.Second)
			expect(when, want)
		}
		keys, down = nil, true
		for range 3 {
			scan("while its group is down", "Svc:Web")
		}
		down = false
		scan("after one scan has missed it", "Svc:Web")
		scan("after two", "")
	})
}
