package store

// ttlSamples bounds the work of TotalTTL, which is exact up to this many deadlines.
const ttlSamples = 128

// TotalTTL estimates the sum of a database's key TTLs at log time now, in milliseconds,
// from evenly spaced deadlines.
func (s *Store) TotalTTL(db int, now int64) (total float64) {
	for _, c := range []Clock{LogClock, WallClock} {
		index := &s.dbs[db].due[c]
		if index.Len() == 0 {
			continue
		}
		samples, sum := index.Sample(ttlSamples), 0.0
		for _, d := range samples {
			sum += float64(max(s.head.convert(Expiry{c, d.At}, LogClock)-now, 0))
		}
		total += sum * float64(index.Len()) / float64(len(samples))
	}
	return total
}

// KeysWithExpiringMembers estimates how many collections of a database have a field or member
// whose deadline does not pause like a lease. One with both kinds of those counts twice.
func (s *Store) KeysWithExpiringMembers(db int) int {
	return s.dbs[db].lapses[LogClock].Len() + s.dbs[db].lapses[WallClock].Len()
}
