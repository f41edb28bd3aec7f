// Package geospatial implements Redis's GEO commands on top of sorted sets.
package geospatial
