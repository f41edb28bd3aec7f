// Package bitmaps implements Redis's bitmap and bitfield commands.
package bitmaps
