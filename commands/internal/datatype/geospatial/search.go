package geospatial

import (
	"slices"

	"coordd/commands/internal/core"
	"coordd/commands/internal/datatype/zsets"
	"coordd/commands/internal/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
	"coordd/store/geo"
)

// geoFound is a search result with its distance from the center in metres.
type geoFound struct {
	zsets.Scored
	at     geo.Point
	metres float64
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
			at := geo.At(score)
			if metres, ok := o.shape.Has(at); ok {
				found = append(found, geoFound{zsets.Scored{Member: m, Score: score}, at, metres})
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
	order := byDistance
	if o.descending {
		order = func(a, b geoFound) int { return byDistance(b, a) }
	}
	if o.count == 0 || o.count >= int64(len(found)) {
		slices.SortStableFunc(found, order)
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
		return resp.Bulk(f.Member)
	}
	parts := []resp.Reply{resp.Bulk(f.Member)}
	if o.withDist {
		parts = append(parts, distanceReply(f.metres/o.shape.Unit))
	}
	if o.withHash {
		parts = append(parts, resp.Int(geo.Integer(f.Score)))
	}
	if o.withCoord {
		parts = append(parts, coordinatesReply(f.at))
	}
	return resp.Array(parts...)
}

// store saves the results or their distances, overwriting anything except a lock.
func (o *geoOptions) store(tx *store.Tx, found []geoFound, form geoForm) resp.Reply {
	members := make([]zsets.Scored, 0, len(found))
	for _, f := range found {
		if o.storeDist {
			f.Score = f.metres / o.shape.Unit
		}
		members = append(members, f.Scored)
	}
	event := "georadiusstore"
	if form.stores {
		event = "geosearchstore"
	}
	return zsets.Replace(tx, o.destination, event, members)
}
