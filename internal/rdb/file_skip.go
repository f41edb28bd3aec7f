package rdb

func (r *reader) skipLengths(n int) {
	for ; n > 0 && !r.fault; n-- {
		r.length()
	}
}

// skipModule skips a module's data and describes its type. The type ID holds nine
// characters of six bits each, then a version.
func (r *reader) skipModule() string {
	const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	id := r.length()
	var name [9]byte
	for i := range name {
		name[i] = alphabet[id>>(58-6*i)&63]
	}
	r.skipModuleFields()
	return "module type " + string(name[:])
}

func (r *reader) skipModuleFields() {
	const end, signed, unsigned, float, double, text = 0, 1, 2, 3, 4, 5
	for tag := r.length(); tag != end; tag = r.length() {
		switch tag {
		case signed, unsigned:
			r.length()
		case float:
			r.cut(4)
		case double:
			r.cut(8)
		case text:
			r.string()
		default:
			r.fail()
		}
	}
}

// skipKeyMeta skips what modules have attached to the next key.
func (r *reader) skipKeyMeta() {
	for n := r.length(); n > 0 && !r.fault; n-- {
		r.cut(4) // class
		r.skipModuleFields()
	}
}

// skipArray skips a sparse array of Redis 8.8.
func (r *reader) skipArray() {
	const text, integer, double, shortText = 0, 1, 2, 3
	n := r.length()
	if r.length() != 0 {
		r.length() // insert position
	}
	for ; n > 0 && !r.fault; n-- {
		r.length() // index
		switch r.length() {
		case text, shortText:
			r.string()
		case integer, double:
			r.cut(8)
		default:
			r.fail()
		}
	}
}
