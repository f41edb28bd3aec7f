package client

import (
	"reflect"
	"sync"
	"time"
)

// refusalTime is how long a refused request is not sent again. The ACL user may gain the permission meanwhile.
const refusalTime = time.Minute

// refusals has each feature that was refused within refusalTime. It is global because the callers' clients have no place for it.
var refusals sync.Map

// feature is a command that an ACL may refuse.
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

// isComparable reports whether a client can be the key of a map. A wrapper that is passed by value may not be.
func isComparable(db Doer) bool { return reflect.ValueOf(db).Comparable() }
