// Package chart draws the figures of bench as SVG pictures of groups of bars. A picture carries
// its own background and colours for light and for dark pages, and needs nothing else.
// Values that are not finite are left out.
package chart
