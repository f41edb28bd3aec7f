package bitmaps

var ErrBitOffset = errBitOffset
