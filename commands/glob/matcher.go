package glob

import (
	"coordd/internal/budget"
	"coordd/resp"
	"coordd/store"
)

// Match reports whether s matches a Redis glob pattern, in at most
// len(pattern)*len(s) steps.
func Match(pattern, s string) bool { return globMatch(pattern, s) }

// maxExtraSteps limits the superlinear matching work of one entry or view to about a
// second. A long pattern that nearly matches a long name could otherwise take hours.
const maxExtraSteps = 1 << 28

// Matcher matches names against a pattern, within the work budget of an entry or
// view.
type Matcher struct {
	pattern   string
	work      *store.Toil
	account   *budget.Account
	exhausted bool
}

// NewMatcher returns a Matcher that uses the budget of tx.
func NewMatcher(tx *store.Tx, pattern string) Matcher {
	return Matcher{pattern: pattern, work: tx.Toil(), account: tx.Account()}
}

// Fits reports whether name matches. Nothing matches once the budget is exhausted.
func (m *Matcher) Fits(name string) bool {
	if m.exhausted || m.pattern == "*" {
		return !m.exhausted
	}
	const usual = 8 // steps for each byte, with classes and several stars
	allowance := usual * (len(name) + usual)
	limit := allowance + max(maxExtraSteps-m.work.Beyond, 0)
	if len(m.pattern)*len(name) > budget.SlowSteps {
		m.account.ExpectSlow()
	}
	left := limit
	fits := MatchWithin(m.pattern, name, &left)
	m.work.Steps += limit - left
	m.work.Beyond += max(limit-left-allowance, 0)
	m.account.Spend(limit - left)
	m.exhausted = left <= 0
	return fits
}

// Exhausted reports whether m has run out of steps.
func Exhausted(m *Matcher) bool { return m.exhausted }

// Reply returns found, or an error if the budget was exhausted.
func (m *Matcher) Reply(found resp.Reply) resp.Reply {
	if m.exhausted {
		return errLongMatch
	}
	return found
}
