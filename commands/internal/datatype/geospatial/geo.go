package geospatial

import (
	"math"
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/datatype/zsets"
	"coordd/commands/internal/handler"
	"coordd/commands/trait"
	"coordd/resp"
	"coordd/store"
	"coordd/store/geo"
)

// Group holds the geospatial commands. An index is a sorted set whose scores encode
// coordinates (store/geo).
var Group = core.Group{Name: "geo", Specs: []core.Spec{
	{
		Name: "geoadd", Arity: -5, Flags: core.Write | core.DenyOOM, Traits: trait.AddsData, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "3.2.0", Data: geoAdd,
		Syntax:  "key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]",
		Summary: "Adds members with coordinates to a geospatial index, or updates them.",
	},
	{
		Name: "geodist", Arity: -4, Flags: core.Read, Keys: core.OneKey, Since: "3.2.0", Data: geoDist,
		Syntax:  "key member1 member2 [M | KM | FT | MI]",
		Summary: "Returns the distance between two members.",
	},
	{
		Name: "geohash", Arity: -2, Flags: core.Read, Keys: core.OneKey, Since: "3.2.0", Data: geoHash,
		Syntax:  "key [member [member ...]]",
		Summary: "Returns the geohashes of members.",
	},
	{
		Name: "geopos", Arity: -2, Flags: core.Read, Keys: core.OneKey, Since: "3.2.0", Data: geoPos,
		Syntax:  "key [member [member ...]]",
		Summary: "Returns the longitudes and latitudes of members.",
	},
	{
		Name: "georadius", Arity: -6, Flags: core.Write | core.DenyOOM | core.Movable | core.MayRead, Traits: trait.AddsData, Keys: core.Keys{First: 1, Last: 1, Step: 1, Find: RadiusKeys}, KeyLayout: radiusKeySpecs(6), OnlyReads: storesNothing(RadiusKeys), Since: "3.2.0", Data: geoRadius,
		Syntax:  "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC] [STORE key | STOREDIST key]",
		Summary: "Finds or stores the members within a distance of a point.",
	},
	{
		Name: "georadius_ro", Arity: -6, Flags: core.Read, Keys: core.OneKey, Since: "3.2.10", Data: geoRadiusRO,
		Syntax:  "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC]",
		Summary: "Finds the members within a distance of a point.",
	},
	{
		Name: "georadiusbymember", Arity: -5, Flags: core.Write | core.DenyOOM | core.Movable | core.MayRead, Traits: trait.AddsData, Keys: core.Keys{First: 1, Last: 1, Step: 1, Find: RadiusByMemberKeys}, KeyLayout: radiusKeySpecs(5), OnlyReads: storesNothing(RadiusByMemberKeys), Since: "3.2.0", Data: geoRadiusByMember,
		Syntax:  "key member radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC] [STORE key | STOREDIST key]",
		Summary: "Finds or stores the members within a distance of another member.",
	},
	{
		Name: "georadiusbymember_ro", Arity: -5, Flags: core.Read, Keys: core.OneKey, Since: "3.2.10", Data: geoRadiusByMemberRO,
		Syntax:  "key member radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC]",
		Summary: "Finds the members within a distance of another member.",
	},
	{
		Name: "geosearch", Arity: -7, Flags: core.Read, Keys: core.OneKey, Since: "6.2.0", Data: geoSearch,
		Syntax:  "key <FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius <M | KM | FT | MI> | BYBOX width height <M | KM | FT | MI>> [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]",
		Summary: "Finds the members within a circle or a box.",
	},
	{
		Name: "geosearchstore", Arity: -8, Flags: core.Write | core.DenyOOM, Traits: trait.AddsData, Keys: core.TwoKeys, Since: "6.2.0", Data: geoSearchStore,
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyOverwrite), core.KeyAt(2, core.KeyRead)},
		Syntax:    "destination source <FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius <M | KM | FT | MI> | BYBOX width height <M | KM | FT | MI>> [ASC | DESC] [COUNT count [ANY]] [STOREDIST]",
		Summary:   "Stores the members within a circle or a box.",
	},
}}

// geoAdd is ZADD with scores computed from coordinates.
func geoAdd(tx *store.Tx, args []string) resp.Reply {
	var o zsets.AddOptions
	places := args[2:]
	for len(places) > 0 {
		switch word := places[0]; {
		case handler.IsKeyword(word, "NX"):
			o.NX = true
		case handler.IsKeyword(word, "XX"):
			o.XX = true
		case handler.IsKeyword(word, "CH"):
			o.CH = true
		default:
			return addCoordinates(o, tx, args[1], places)
		}
		places = places[1:]
	}
	return errs.Syntax
}

func addCoordinates(o zsets.AddOptions, tx *store.Tx, key string, places []string) resp.Reply {
	if len(places)%3 != 0 || o.NX && o.XX {
		return errs.Syntax
	}
	var pairs []string
	for ; len(places) > 0; places = places[3:] {
		at, refusal := parseCoordinates(places)
		if refusal.IsError() {
			return refusal
		}
		pairs = append(pairs, strconv.FormatUint(at.Score(), 10), places[2])
	}
	return o.AddTo(tx, key, pairs)
}

// parseCoordinates reads a longitude and a latitude.
func parseCoordinates(args []string) (p geo.Point, refusal resp.Reply) {
	var ok1, ok2 bool
	p.Lon, ok1 = handler.ParseFloat(args[0])
	p.Lat, ok2 = handler.ParseFloat(args[1])
	switch {
	case !ok1 || !ok2:
		return p, errs.NotFloat
	case !p.Valid():
		return p, errGeoCoordinates(p)
	}
	return p, resp.Reply{}
}

// parseLength reads a unit: how many metres it has.
func parseLength(word string) (metres float64, ok bool) {
	switch {
	case handler.IsKeyword(word, "M"):
		return 1, true
	case handler.IsKeyword(word, "KM"):
		return 1000, true
	case handler.IsKeyword(word, "FT"):
		return 0.3048, true
	case handler.IsKeyword(word, "MI"):
		return 1609.34, true
	}
	return 0, false
}

func geoDist(tx *store.Tx, args []string) resp.Reply {
	unit, ok := 1.0, true
	if len(args) == 5 {
		unit, ok = parseLength(args[4])
	}
	switch {
	case !ok:
		return errGeoUnit
	case len(args) > 5:
		return errs.Syntax
	}
	z, err := tx.ZSet(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	from, ok1 := z.Score(args[2])
	to, ok2 := z.Score(args[3])
	if !ok1 || !ok2 {
		return resp.Null
	}
	return distanceReply(geo.Distance(geo.At(from), geo.At(to)) / unit)
}

func geoHash(tx *store.Tx, args []string) resp.Reply {
	return eachPosition(tx, args, resp.Null, func(p geo.Point) resp.Reply { return resp.Bulk(p.Hash()) })
}

func geoPos(tx *store.Tx, args []string) resp.Reply {
	return eachPosition(tx, args, resp.NullArray, coordinatesReply)
}

// eachPosition builds a reply for each named member, using missing for absent ones.
func eachPosition(tx *store.Tx, args []string, missing resp.Reply, reply func(geo.Point) resp.Reply) resp.Reply {
	z, err := tx.ZSet(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	found := make([]resp.Reply, 0, len(args)-2)
	for _, m := range args[2:] {
		score, ok := z.Score(m)
		if !ok {
			found = append(found, missing)
			continue
		}
		found = append(found, reply(geo.At(score)))
	}
	return resp.Array(found...)
}

// coordinatesReply is longitude and latitude with as many as 17 digits after the
// point.
func coordinatesReply(p geo.Point) resp.Reply {
	degrees := func(f float64) resp.Reply {
		text := strconv.FormatFloat(f, 'f', 17, 64)
		text = strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
		if text == "-0" {
			text = "0"
		}
		return resp.DoubleText(f, text)
	}
	return resp.Array(degrees(p.Lon), degrees(p.Lat))
}

// distanceReply is a text with four digits after the point, in RESP3 too.
func distanceReply(distance float64) resp.Reply {
	const digits = 4
	scaled := scaledDistance(distance)
	if scaled >= 1<<53 { // no fractional part
		return resp.Bulk(strconv.FormatFloat(distance, 'f', digits, 64))
	}
	text := strconv.FormatInt(int64(scaled), 10)
	if missing := digits + 1 - len(text); missing > 0 {
		text = strings.Repeat("0", missing) + text
	}
	point := len(text) - digits
	return resp.Bulk(text[:point] + "." + text[point:])
}

func radiusKeySpecs(options int) []core.KeySpec {
	return []core.KeySpec{
		core.KeyAt(1, core.KeyRead),
		{Flags: core.KeyOverwrite, Index: options, Keyword: "STORE", Step: 1},
		{Flags: core.KeyOverwrite, Index: options, Keyword: "STOREDIST", Step: 1},
	}
}

// storesNothing returns a test of whether a search names no key besides its source.
func storesNothing(keys func(args []string) []int) func(args []string) bool {
	return func(args []string) bool { return len(keys(args)) == 1 }
}

// scaledDistance is the number of ten-thousandths that distanceReply prints.
func scaledDistance(distance float64) float64 { return math.RoundToEven(distance * 1e4) }
