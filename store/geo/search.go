package geo

import (
	"cmp"
	"math"
)

// Distance takes over a microsecond, so a search decides by estimates of the half chord: s = sin(d / 2R) for a
// distance d on a sphere of radius R. It calls Distance only where two of them are within a margin.
//
// The estimate applies Go's sine and cosine to the arguments that Distance uses. Each differs from that of
// package elementary by less than 5e-16 on any processor. s is the length of the vector (u, sqrt(c1 c2) v) of two
// sines and two cosines. The cosines of valid latitudes are above 0.086, so the root is off by less than 1e-15,
// and with all roundings s is by less than 4e-15. d grows at least as fast as 2R s, so the roundings of the arc
// sine, and of the sine of a limit, count for less than 2e-15 more. The margin is over four times the sum, and
// is 0.4 µm for nearby points.
const margin = 0x1p-45

// Search gives the same results as Shape.Has, faster.
type Search struct {
	shape  Shape
	cosLat float64           // of the middle
	limit  float64           // the half chord of the radius, or of half the width
	exact  map[Point]float64 // the distances that Compare has needed
}

// Hit is a score in the shape of a Search.
type Hit struct {
	Score     float64
	halfChord float64 // an estimate
}

// NewSearch prepares a search in a shape, whose middle must be valid.
func NewSearch(shape Shape) *Search {
	metres := shape.Radius * shape.Unit
	if shape.Box {
		metres = shape.Width * shape.Unit / 2
	}
	return &Search{
		shape:  shape,
		cosLat: math.Cos(shape.Middle.Lat * degree),
		limit:  math.Sin(min(metres/(2*earthRadius), math.Pi/2)),
	}
}

// Find reports whether the point of a score is in the shape.
func (s *Search) Find(score float64) (hit Hit, ok bool) {
	p, middle := At(score), s.shape.Middle
	if s.shape.Box && latDistance(p.Lat, middle.Lat) > s.shape.Height*s.shape.Unit/2 {
		return hit, false
	}
	u, v, cosLat := halfSine(middle.Lat, p.Lat), halfSine(middle.Lon, p.Lon), math.Cos(p.Lat*degree)
	hit = Hit{score, min(math.Sqrt(float64(u*u)+float64(s.cosLat*cosLat*v*v)), 1)}
	limited := hit.halfChord
	if s.shape.Box { // the width is measured along the point's own latitude
		limited = math.Abs(cosLat * v)
	}
	switch {
	case limited < s.limit-margin:
		return hit, true
	case limited > s.limit+margin:
		return hit, false
	}
	_, ok = s.shape.Has(p)
	return hit, ok
}

// halfSine estimates the sine of half the angle between two angles in degrees.
func halfSine(from, to float64) float64 {
	return math.Sin((float64(to*degree) - float64(from*degree)) / 2)
}

// Distance returns the metres between the middle and a hit.
func (s *Search) Distance(h Hit) float64 { return Distance(s.shape.Middle, At(h.Score)) }

// Compare orders two hits by their Distance.
func (s *Search) Compare(a, b Hit) int {
	switch gap := a.halfChord - b.halfChord; {
	case gap < -2*margin:
		return -1
	case gap > 2*margin:
		return 1
	case a.Score == b.Score:
		return 0
	}
	return cmp.Compare(s.cachedDistance(a), s.cachedDistance(b))
}

// cachedDistance keeps a sort of many equally distant points from computing each distance many times.
func (s *Search) cachedDistance(h Hit) float64 {
	p := At(h.Score)
	metres, known := s.exact[p]
	if !known {
		if s.exact == nil {
			s.exact = map[Point]float64{}
		}
		metres = Distance(s.shape.Middle, p)
		s.exact[p] = metres
	}
	return metres
}

// Bounds returns metres between which the hit's Distance lies. They may differ between processors.
func (h Hit) Bounds() (least, most float64) {
	least = 2 * earthRadius * math.Asin(max(h.halfChord-margin, 0))
	most = 2 * earthRadius * (1 + margin) * math.Asin(min(h.halfChord+margin, 1))
	return least, most
}
