package geo

import (
	"cmp"
	"math"
	"math/rand/v2"
	"testing"
)

// randomPoint prefers the ends of the map.
func randomPoint(r *rand.Rand) Point {
	coordinate := func(end float64) float64 {
		offset := r.Float64() * math.Pow(10, -float64(r.IntN(8)))
		return []float64{end, -end, end - offset, offset - end, 0, offset, end * (2*r.Float64() - 1)}[r.IntN(7)]
	}
	return Point{coordinate(MaxLon), coordinate(MaxLat)}
}

// scoresAround returns the scores of points near the middle, of their mirror images, which are about as far,
// near its antipode, and anywhere.
func scoresAround(r *rand.Rand, middle Point) (scores []float64) {
	add := func(lon, lat float64) {
		p := Point{math.Remainder(lon, 360), min(max(lat, MinLat), MaxLat)}
		scores = append(scores, float64(p.Score()))
	}
	for range 4 {
		scale := math.Pow(10, 2-float64(r.IntN(9)))
		east, north := scale*r.Float64(), scale*r.NormFloat64()
		add(middle.Lon+east, middle.Lat+north)
		add(middle.Lon-east, middle.Lat+north)
		add(middle.Lon, middle.Lat+north)
		add(middle.Lon, middle.Lat-north)
		add(middle.Lon+180+east, north-middle.Lat)
		scores = append(scores, float64(randomPoint(r).Score()))
	}
	add(middle.Lon, middle.Lat)
	add(middle.Lon+180, -middle.Lat)
	return append(scores, scores[0]+0.5, -1, 1e300) // ZADD can set any score
}

// shapesThrough returns shapes whose edge is at a point, or misses it by the least amount.
func shapesThrough(middle, p Point, unit float64) (shapes []Shape) {
	for _, toward := range []float64{0, math.NaN(), math.Inf(1)} {
		length := func(metres float64) float64 {
			if math.IsNaN(toward) {
				return metres / unit
			}
			return math.Nextafter(metres/unit, toward)
		}
		width, height := length(2*Distance(p, Point{middle.Lon, p.Lat})), length(2*latDistance(p.Lat, middle.Lat))
		shapes = append(shapes,
			Shape{Middle: middle, Unit: unit, Radius: length(Distance(middle, p))},
			Shape{Middle: middle, Unit: unit, Box: true, Width: width, Height: math.Inf(1)},
			Shape{Middle: middle, Unit: unit, Box: true, Width: math.Inf(1), Height: height})
	}
	return shapes
}

func TestSearchAgreesWithTheExactDistance(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		middle := randomPoint(r)
		if seed%2 == 0 {
			middle = At(float64(middle.Score())) // FROMMEMBER
		}
		scores := scoresAround(r, middle)
		for _, shape := range shapesThrough(middle, At(scores[r.IntN(len(scores))]), []float64{1, 1000, 0.3048}[seed%3]) {
			search := NewSearch(shape)
			for _, score := range scores {
				_, want := shape.Has(At(score))
				if _, got := search.Find(score); got != want {
					t.Fatalf("seed %d: %+v has %v: %v, want %v", seed, shape, At(score), got, want)
				}
			}
		}
		checkDistances(t, middle, scores)
	}
}

func checkDistances(t *testing.T, middle Point, scores []float64) {
	search := NewSearch(Shape{Middle: middle, Unit: 1, Radius: math.Inf(1)})
	var hits []Hit
	var exact []float64
	for _, score := range scores {
		hit, _ := search.Find(score)
		metres := Distance(middle, At(score))
		if least, most := hit.Bounds(); metres < least || metres > most {
			t.Fatalf("%v is %v m from %v, not %v to %v", At(score), metres, middle, least, most)
		}
		if off := math.Abs(hit.halfChord - math.Sin(metres/(2*earthRadius))); off > margin/4 {
			t.Fatalf("the estimate for %v from %v is off by %v", At(score), middle, off)
		}
		hits, exact = append(hits, hit), append(exact, metres)
	}
	for i, a := range hits {
		for j, b := range hits {
			if got, want := search.Compare(a, b), cmp.Compare(exact[i], exact[j]); got != want {
				t.Fatalf("from %v, %v and %v compare as %d, want %d", middle, At(a.Score), At(b.Score), got, want)
			}
		}
	}
}
