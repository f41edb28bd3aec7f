package geospatial

import (
	"slices"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/datatype/zsets"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
	"coordd/store/geo"
)

// geoFound is a search result.
type geoFound struct {
	member string
	geo.Hit
	position int // among those found
}

func geoRadius(tx *store.Tx, args []string) resp.Reply {
	return searchMembers(tx, args, geoForm{around: aroundCoordinates, storeOption: true})
}

func geoRadiusRO(tx *store.Tx, args []string) resp.Reply {
	return searchMembers(tx, args, geoForm{around: aroundCoordinates})
}

func geoRadiusByMember(tx *store.Tx, args []string) resp.Reply {
	return searchMembers(tx, args, geoForm{around: aroundMember, storeOption: true})
}

func geoRadiusByMemberRO(tx *store.Tx, args []string) resp.Reply {
	return searchMembers(tx, args, geoForm{around: aroundMember})
}

func geoSearch(tx *store.Tx, args []string) resp.Reply { return searchMembers(tx, args, geoForm{}) }

func geoSearchStore(tx *store.Tx, args []string) resp.Reply {
	return searchMembers(tx, args, geoForm{stores: true})
}

// searchMembers is all of the searches. The type of the key is checked before the
// options are, and a key that is absent after them, as in Redis.
func searchMembers(tx *store.Tx, args []string, form geoForm) resp.Reply {
	key := args[1]
	if form.stores {
		key = args[2]
	}
	z, err := tx.ZSet(key)
	if err != nil {
		return errs.FromStore(err)
	}
	o, refusal := parseGeoSearch(z, args, form)
	if refusal.IsError() {
		return refusal
	}
	if o.stores && tx.Type(o.destination) == store.LockType {
		return errs.WrongType
	}
	o.search = geo.NewSearch(o.shape)
	found := o.within(o.sorted(o.collect(tx, z)))
	if o.stores {
		return o.store(tx, found, form)
	}
	replies := handler.NewReply(tx, resp.ArrayKind, len(found))
	for _, f := range found {
		replies.Add(o.reply(f))
	}
	return replies.Reply()
}

// collect finds the results in the shape: with ANY no more than are wanted.
func (o *geoOptions) collect(tx *store.Tx, z *store.ZSet) (found []geoFound) {
	if z.Len() == 0 {
		return nil
	}
	enough := func() bool { return o.any && int64(len(found)) >= o.count }
	for _, scores := range o.shape.Cover() {
		if enough() {
			break
		}
		from, to := z.SeekScore(scores.From, false), z.SeekScore(scores.To, false)
		z.Range(from, max(from, to), func(m string, score float64) bool {
			const distanceSteps = 256
			core.Searched(tx, 1, distanceSteps)
			if hit, ok := o.search.Find(score); ok {
				found = append(found, geoFound{m, hit, len(found)})
			}
			return !enough()
		})
	}
	return found
}

// sorted puts results into the order wanted. COUNT without ANY is about the nearest.
// Results equally far keep the order in which they were found.
func (o *geoOptions) sorted(found []geoFound) []geoFound {
	if !o.descending && !o.ascending && (o.count == 0 || o.any) {
		return found
	}
	order := func(a, b geoFound) int { return o.search.Compare(a.Hit, b.Hit) }
	if o.descending {
		order = func(a, b geoFound) int { return o.search.Compare(b.Hit, a.Hit) }
	}
	if o.count == 0 || o.count >= int64(len(found)) {
		slices.SortFunc(found, func(a, b geoFound) int {
			if c := order(a, b); c != 0 {
				return c
			}
			return a.position - b.position
		})
	} else {
		sortFirst(found, int(o.count), order)
	}
	return found
}

// within cuts what was found down to COUNT.
func (o *geoOptions) within(found []geoFound) []geoFound {
	if o.count != 0 && int64(len(found)) > o.count {
		return found[:o.count]
	}
	return found
}

// reply is a member, with what was asked for beside it.
func (o *geoOptions) reply(f geoFound) resp.Reply {
	if !o.withDist && !o.withHash && !o.withCoord {
		return resp.Bulk(f.member)
	}
	parts := append(make([]resp.Reply, 0, 2), resp.Bulk(f.member))
	if o.withDist {
		parts = append(parts, distanceReply(o.printedDistance(f)))
	}
	if o.withHash {
		parts = append(parts, resp.Int(geo.Integer(f.Score)))
	}
	if o.withCoord {
		parts = append(parts, coordinatesReply(geo.At(f.Score)))
	}
	return resp.Array(parts...)
}

// printedDistance returns a distance that distanceReply prints like the exact one.
func (o *geoOptions) printedDistance(f geoFound) float64 {
	least, most := f.Bounds()
	if scaledDistance(least/o.shape.Unit) == scaledDistance(most/o.shape.Unit) {
		return least / o.shape.Unit
	}
	return o.search.Distance(f.Hit) / o.shape.Unit
}

// store saves the results or their distances, overwriting anything except a lock.
func (o *geoOptions) store(tx *store.Tx, found []geoFound, form geoForm) resp.Reply {
	members := make([]zsets.Scored, 0, len(found))
	for _, f := range found {
		score := f.Score
		if o.storeDist {
			score = o.search.Distance(f.Hit) / o.shape.Unit
		}
		members = append(members, zsets.Scored{Member: f.member, Score: score})
	}
	event := "georadiusstore"
	if form.stores {
		event = "geosearchstore"
	}
	return zsets.Replace(tx, o.destination, event, members)
}
