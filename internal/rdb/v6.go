package rdb

// DecodeV6 is DecodeCharged at cluster feature versions 2 to 6, where every node must refuse
// RDB version 15 as coordd 0.6 does.
func DecodeV6(payload string, limit int, allocate func(bytes int)) (Value, error) {
	if footerVersion(payload) == templateVersion {
		return Value{}, ErrFooter
	}
	return DecodeCharged(payload, limit, allocate)
}

// DecodeFunctionsV6 is DecodeFunctions at cluster feature versions 2 to 6.
func DecodeFunctionsV6(payload string, limit int) ([]string, error) {
	if footerVersion(payload) == templateVersion {
		return nil, ErrFooter
	}
	return DecodeFunctions(payload, limit)
}
