package chart

// Bars is a picture of groups of bars that lie on their side.
type Bars struct {
	Title  string
	XLabel string   // with the unit
	Groups []string // a name for each group, at its left
	Series []Series // one bar in each group
}

// Series has a value for each group.
type Series struct {
	Name string
	Y    []float64
}

const (
	barHeight = 11
	groupGap  = 10
	axisSpace = 46 // below the bars
	valueRoom = 52 // right of the longest bar, for its value
)

// SVG draws the picture.
func (p Bars) SVG() []byte {
	c := &canvas{}
	var names []string
	var values []float64
	for _, s := range p.Series {
		names = append(names, s.Name)
		values = append(values, s.Y...)
	}
	top := c.legend(titleSpace-8, names) + 8
	left := p.labelRoom()
	x := newScale(values, left, width-margin-valueRoom)
	bottom := top + float64(len(p.Groups)*(len(p.Series)*barHeight+groupGap))
	for _, v := range x.ticks {
		c.line(x.place(v), top, x.place(v), bottom, "grid")
		c.text(x.place(v), bottom+16, "middle", "", short(v))
	}
	y := top
	for group, name := range p.Groups {
		middle := y + (float64(len(p.Series)*barHeight)+groupGap)/2
		c.text(left-8, middle+4, "end", "", name)
		y += groupGap / 2
		for i, s := range p.Series {
			if group < len(s.Y) && shown(s.Y[group]) {
				c.rect(left, y, x.place(s.Y[group])-left, barHeight-2, colour(i))
				c.text(x.place(s.Y[group])+4, y+barHeight-3, "start", "value", short(s.Y[group]))
			}
			y += barHeight
		}
		y += groupGap / 2
	}
	c.line(left, top, left, bottom, "axis")
	c.text((left+width-margin-valueRoom)/2, bottom+34, "middle", "", p.XLabel)
	return c.picture(p.Title, bottom+axisSpace)
}

// labelRoom is how much the longest name of a group takes.
func (p Bars) labelRoom() float64 {
	longest := 0
	for _, name := range p.Groups {
		longest = max(longest, len(name))
	}
	return margin + charWidth*float64(longest) + 10
}
