package client

import (
	"reflect"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// refusalTime is how long a refused request is not sent again. The cluster or the ACL user may be upgraded meanwhile.
const refusalTime = time.Minute

// refusals has each feature that was refused within refusalTime. It is global because the callers' clients have no place for it.
var refusals sync.Map

// feature is a command or option that an older cluster, or an ACL, may refuse.
type feature struct {
	user any // the client or worker that remembers the refusal; comparable
	name string
}

func (f feature) isRefused() bool {
	_, refused := refusals.Load(f)
	return refused
}

func (f feature) noteRefusal() {
	_, known := refusals.LoadOrStore(f, nil)
	if !known {
		time.AfterFunc(refusalTime, func() { refusals.Delete(f) })
	}
}

// isUnknownOption reports whether err is how an older cluster refuses a newer option.
func isUnknownOption(err error) bool {
	return redis.HasErrorPrefix(err, "syntax error") || redis.HasErrorPrefix(err, "wrong number of arguments")
}

// isComparable reports whether a client can be the key of a map. A wrapper that is passed by value may not be.
func isComparable(db Doer) bool { return reflect.ValueOf(db).Comparable() }
