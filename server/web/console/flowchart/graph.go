package flowchart

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/server/xq"
)

// Percent is a horizontal position or a width.
type Percent float64

func (p Percent) String() string { return strconv.FormatFloat(float64(p), 'f', 2, 64) + "%" }

// Span is a horizontal extent.
type Span struct{ X, Width Percent }

// Graph is rows of boxes, which run from top to bottom.
type Graph struct {
	Rows    []Row
	Columns int // the most boxes in a row
}

// Row is the cells of a row from left to right, and the edges that lead into it from the row above.
type Row struct {
	Cells []*Cell
	Edges []Edge
}

// Cell is a box, or a lane in which the edges from one box pass through a row.
type Cell struct {
	Box     *Box   // nil for a lane
	Follows []*Box // the sources of the edges into Box
	Added   bool   // the edges in the lane are as in Edge.Added

	x       float64 // of its center, in percent
	sources []source
}

type source struct {
	cell  *Cell
	added bool
}

// Edge connects two cells of adjacent rows.
type Edge struct {
	From, To float64 // the centers of the cells, in percent
	Added    bool    // a handler has added the lower steps; otherwise they wait for the upper ones
}

// Path returns the edge as an SVG path, for a view box of 100 by 10.
func (e Edge) Path() string { return fmt.Sprintf("M%.2f 0C%.2[1]f 6 %.2f 4 %.2[2]f 10", e.From, e.To) }

// The relative widths of cells. The console's style sheet has the same ratio.
const boxWidth, laneWidth = 8, 1

// NewGraph lays out the result of xq.InRunOrder.
func NewGraph(steps []xq.Step) *Graph {
	g := new(Graph)
	var nodes []node
	for row, boxes := range boxesOf(steps) {
		g.Rows = append(g.Rows, Row{})
		g.Columns = max(g.Columns, len(boxes))
		for _, b := range boxes {
			nodes = append(nodes, node{g.addCell(row, &Cell{Box: b}), row})
		}
	}

	g.route(nodes, withoutImplied(linksOf(nodes), len(nodes)))
	for i := range g.Rows {
		g.Rows[i].arrange()
	}
	return g
}

// Boxes returns all boxes, row by row.
func (g *Graph) Boxes() (boxes []*Box) {
	for _, row := range g.Rows {
		for _, c := range row.Cells {
			if c.Box != nil {
				boxes = append(boxes, c.Box)
			}
		}
	}
	return boxes
}

// HasAdded reports whether any edge stands for steps that a handler has added.
func (g *Graph) HasAdded() bool {
	return slices.ContainsFunc(g.Rows, func(r Row) bool {
		return slices.ContainsFunc(r.Edges, func(e Edge) bool { return e.Added })
	})
}

func (g *Graph) addCell(row int, c *Cell) *Cell {
	g.Rows[row].Cells = append(g.Rows[row].Cells, c)
	return c
}

// node is the cell of a box.
type node struct {
	*Cell
	row int
}

// link connects two nodes, by their indexes.
type link struct {
	from, to int
	added    bool
}

// linksOf returns the relations between steps in different rows, sorted by their targets, and then from
// the nearest source. If a box has both added another and is its dependency, the link is an addition.
func linksOf(nodes []node) (links []link) {
	nodeOf := map[string]int{}
	for i, n := range nodes {
		for _, s := range n.Box.Steps {
			nodeOf[s.Name] = i
		}
	}

	for to, n := range nodes {
		added := map[int]bool{} // has a key for each source
		relate := func(name string, isAddition bool) {
			if from, known := nodeOf[name]; known && nodes[from].row < n.row {
				added[from] = added[from] || isAddition
			}
		}
		for _, s := range n.Box.Steps {
			relate(s.AddedBy, true)
			for _, name := range s.After {
				relate(name, false)
			}
		}

		for from := to - 1; from >= 0; from-- {
			if isAddition, related := added[from]; related {
				links = append(links, link{from, to, isAddition})
			}
		}
	}
	return links
}

// withoutImplied removes each link whose ends a longer path connects. It relies on the order of linksOf.
func withoutImplied(links []link, nodes int) (kept []link) {
	ancestors := make([]uint64, nodes) // a bit for each node
	for _, l := range links {
		if ancestors[l.to]&(1<<l.from) == 0 {
			kept = append(kept, l)
			ancestors[l.to] |= 1<<l.from | ancestors[l.from]
		}
	}
	return kept
}

// The nodes must fit into the bits of a uint64.
const _ = uint(64 - maxRows*maxColumns)

// route connects the cells. A link that skips rows gets a lane in each, which the other links from its
// source share.
func (g *Graph) route(nodes []node, links []link) {
	lanes := map[source]*Cell{} // by the cell above
	for _, l := range links {
		from, to := nodes[l.from], nodes[l.to]
		above := source{from.Cell, l.added}
		for row := from.row + 1; row < to.row; row++ {
			if lanes[above] == nil {
				lanes[above] = g.addCell(row, &Cell{Added: l.added, sources: []source{above}})
			}
			above = source{lanes[above], l.added}
		}

		to.sources = append(to.sources, above)
		to.Follows = append(to.Follows, from.Box)
	}
}

// arrange sorts the cells by the mean position of their sources, which avoids most crossings, and places
// them. The row above must be arranged.
func (r *Row) arrange() {
	slices.SortStableFunc(r.Cells, func(a, b *Cell) int { return cmp.Compare(a.idealX(), b.idealX()) })

	total := 0.0
	for _, c := range r.Cells {
		total += c.width()
	}

	left := 0.0
	for _, c := range r.Cells {
		c.x = 100 * (left + c.width()/2) / total
		left += c.width()
		for _, s := range c.sources {
			r.Edges = append(r.Edges, Edge{s.cell.x, c.x, s.added})
		}
	}
}

func (c *Cell) idealX() float64 {
	if len(c.sources) == 0 {
		return 100
	}

	sum := 0.0
	for _, s := range c.sources {
		sum += s.cell.x
	}
	return sum / float64(len(c.sources))
}

func (c *Cell) width() float64 {
	if c.Box == nil {
		return laneWidth
	}
	return boxWidth
}
