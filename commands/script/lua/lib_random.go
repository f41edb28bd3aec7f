package lua

import "math"

// randoms is how many different numbers math.random starts from.
const randoms = 1 << 31

func mathRandom(c *Call) {
	r := c.M.random()
	switch len(c.Args) {
	case 0:
		c.Return(r)
	case 1:
		u := c.Int(1)
		if u < 1 {
			c.ArgError(1, "interval is empty")
		}
		c.Return(number(math.Floor(r*float64(u)) + 1))
	case 2:
		l, u := c.Int(1), c.Int(2)
		if l > u {
			c.ArgError(2, "interval is empty")
		}
		width := u - l + 1
		if c.M.V9 && c.M.seed != nil { // it overflows in Redis, whose sequence this must be
			width = int(int32(width))
		}
		c.Return(number(math.Floor(r*float64(width)) + float64(l)))
	default:
		c.Errorf("wrong number of arguments")
	}
}

// random draws a number in [0, 1): from the program's own sequence once it has set a seed, else
// from the host's.
func (m *Machine) random() float64 {
	switch {
	case m.seed == nil:
		return float64(m.Rand()) / randoms
	case m.V9:
		return float64(lrand48(m.seed)%math.MaxInt32) / math.MaxInt32
	}
	return float64(splitmix(m.seed)) / randoms
}

// lrand48 is the generator of POSIX, which Redis has on every platform.
func lrand48(state *uint64) int {
	const multiplier, increment = 0x5deece66d, 11
	*state = (*state*multiplier + increment) % (1 << 48)
	return int(*state >> 17)
}

// splitmix is the generator up to feature version 8: splitmix64 (Steele, Lea, Flood 2014).
func splitmix(state *uint64) int {
	*state += 0x9e3779b97f4a7c15
	z := *state
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return int((z ^ z>>31) >> 33)
}

func mathRandomSeed(c *Call) {
	seed := uint64(c.Int(1))
	if c.M.V9 {
		seed = seed<<16 | 0x330e // srand48
	}
	c.M.seed = &seed
	c.Return()
}
