package geospatial

import (
	"strconv"
	"strings"

	"coordd/resp"
	"coordd/store/geo"
)

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errGeoUnit    = resp.Error("ERR unsupported unit provided. please use M, KM, FT, MI")
	errGeoRadius  = resp.Error("ERR need numeric radius")
	errGeoWidth   = resp.Error("ERR need numeric width")
	errGeoHeight  = resp.Error("ERR need numeric height")
	errGeoBox     = resp.Error("ERR height or width cannot be negative")
	errGeoMinus   = resp.Error("ERR radius cannot be negative")
	errGeoMember  = resp.Error("ERR could not decode requested zset member")
	errGeoAny     = resp.Error("ERR the ANY argument requires COUNT argument")
	errGeoStore   = resp.Error("ERR STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH and WITHCOORD options")
	errGeoStoring = resp.Error("ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and WITHCOORD options")
)

// errGeoCoordinates is the reply to coordinates that are out of range.
func errGeoCoordinates(p geo.Point) resp.Reply {
	return resp.Error("ERR invalid longitude,latitude pair " + cFloat(p.Lon) + "," + cFloat(p.Lat))
}

// cFloat is what C's printf makes of %f.
func cFloat(f float64) string {
	return strings.ToLower(strings.TrimPrefix(strconv.FormatFloat(f, 'f', 6, 64), "+"))
}

// errGeoFrom and errGeoBy are the replies to a search without a center, or without a
// shape; name is the command's, as the client wrote it.
func errGeoFrom(name string) resp.Reply {
	return resp.Error("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + name)
}

func errGeoBy(name string) resp.Reply {
	return resp.Error("ERR exactly one of BYRADIUS and BYBOX can be specified for " + name)
}
