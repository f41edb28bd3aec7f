package rdb

// DecodeV1 is Decode at cluster feature version 1, where every node must refuse what
// coordd 0.1 refuses: later RDB versions and types, and the short back-length.
func DecodeV1(payload string, limit int) (Value, error) { return decode(payload, limit, true, nil) }

// DecodeFunctionsV1 is DecodeFunctions at cluster feature version 1.
func DecodeFunctionsV1(payload string, limit int) ([]string, error) {
	if footerVersion(payload) > fieldExpiryVersion {
		return nil, ErrFooter
	}
	return DecodeFunctions(payload, limit)
}

// AppendV1 is Append at cluster feature version 1: it writes the long back-length.
func AppendV1(dst []byte, v *Value) []byte {
	return (&writer{buf: dst, backLength: paddedBackLength}).payload(v)
}
