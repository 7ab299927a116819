package flowchart_test

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/internal/stepname"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/web/console/flowchart"
	"github.com/millrace-io/millrace/server/xq"
)

// step returns a finished step of the workflow w. Its name ends with a type and a number.
func step(name string, after ...string) xqreply.Step {
	parts := strings.Split(name, "/")
	s := xqreply.Step{Name: "w/" + name, Type: parts[len(parts)-2], State: xqreply.JobDone}
	for _, dependency := range after {
		s.After = append(s.After, "w/"+dependency)
	}
	return s
}

func chain(n int, name func(i int) string) (steps []xqreply.Step) {
	for i := range n {
		steps = append(steps, step(name(i), name(i-1)))
	}
	return steps
}

func graphOf(steps []xqreply.Step) *flowchart.Graph {
	return flowchart.NewGraph(xq.InRunOrder(steps))
}

// describe writes a box as its title, the number of its steps, and the boxes that it follows. A lane
// is |, and a row with an edge for added steps begins with ~.
func describe(g *flowchart.Graph) string {
	var rows []string
	for _, row := range g.Rows {
		var cells []string
		for _, e := range row.Edges {
			if e.Added {
				cells = []string{"~"}
			}
		}

		for _, c := range row.Cells {
			text := "|"
			if c.Box != nil {
				text = fmt.Sprint(c.Box.Title(), "*", len(c.Box.Steps))
			}
			for _, b := range c.Follows {
				text += "<" + b.Title()
			}
			cells = append(cells, text)
		}
		rows = append(rows, strings.Join(cells, " "))
	}
	return strings.Join(rows, "; ")
}

func TestGraph(t *testing.T) {
	added := "~" + stepname.Hash("w/upload/0")
	stuck := chain(100, func(i int) string { return fmt.Sprint("t", i, "/0") })
	stuck[40].State = xqreply.JobDead
	for i := 41; i < len(stuck); i++ {
		stuck[i].State = xqreply.JobBlocked
	}
	wide := []xqreply.Step{step("a/0"), step("b/0"), step("c/0"), step("d/0"), step("e/0"), step("f/0")}
	wide[5].State = xqreply.JobParked

	for _, row := range []struct {
		name  string
		steps []xqreply.Step
		want  string
	}{
		{"no steps", nil, ""},
		{"fan-in", []xqreply.Step{step("a/0"), step("a/1"), step("b/0", "a/0", "a/1")}, "a*2; b*1<a"},
		{"implied dependency", []xqreply.Step{step("a/0"), step("b/0", "a/0"), step("c/0", "a/0", "b/0")}, "a*1; b*1<a; c*1<b"},
		{"skipped row", []xqreply.Step{step("a/0"), step("b/0"), step("c/0", "b/0"), step("d/0", "a/0", "c/0")}, "a*1 b*1; | c*1<b; d*1<c<a"},
		{"crossing", []xqreply.Step{step("a/0"), step("b/0"), step("c/0", "b/0"), step("d/0", "a/0")}, "a*1 b*1; d*1<a c*1<b"},
		{"added steps", []xqreply.Step{step("upload/0"), step(added + "/page/0"), step(added+"/index/0", added+"/page/0")}, "upload*1; ~ page*1<upload; index*1<page"},
		{"chain of one type", chain(10_000, func(i int) string { return fmt.Sprint("a/", i) }), "a*10000"},
		{"long chain", stuck, "t0*1; t1*1<t0; 38 types*38<t1; t40*1<38 types; t41*1<t40; t42*1<t41; 55 types*55<t42; t98*1<55 types; t99*1<t98"},
		{"wide row", wide, "a*1 b*1 c*1 f*1 d, e*2"},
	} {
		if got := describe(graphOf(row.steps)); got != row.want {
			t.Errorf("%s: got %s, want %s", row.name, got, row.want)
		}
	}
}

// Invariants 1 and 2.
func TestGraphIsBoundedAndHasEachStepOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var steps []xqreply.Step
		for i := range rapid.IntRange(1, 200).Draw(t, "steps") {
			s := step(fmt.Sprint("t", rapid.IntRange(0, 9).Draw(t, "type"), "/", i))
			s.State = rapid.SampledFrom([]string{xqreply.JobDone, xqreply.JobDead}).Draw(t, "state")
			if back := rapid.IntRange(1, 20).Draw(t, "dependency"); back <= i {
				s.After = []string{steps[i-back].Name}
			}
			steps = append(steps, s)
		}

		g := graphOf(steps)
		if len(g.Rows) > 12 || g.Columns > 5 {
			t.Fatalf("the graph has %d rows and %d columns", len(g.Rows), g.Columns)
		}

		boxes := map[string]int{}
		for _, b := range g.Boxes() {
			for _, s := range b.Steps {
				boxes[s.Name]++
			}
		}
		for _, s := range steps {
			if boxes[s.Name] != 1 {
				t.Fatalf("%s is in %d boxes", s.Name, boxes[s.Name])
			}
		}
	})
}

func TestTimeline(t *testing.T) {
	timed := func(name, state string, released, started, finished int64) xqreply.Step {
		s := step(name)
		s.State, s.Released, s.Started, s.Finished = state, released, started, finished
		return s
	}
	tracks := func(steps []xqreply.Step) (all []string) {
		for _, track := range flowchart.NewTimeline(graphOf(steps), 200).Tracks {
			all = append(all, fmt.Sprint(track.Waiting, track.Running, track.Failed, track.Ran))
		}
		return all
	}

	steps := []xqreply.Step{timed("a/0", xqreply.JobDead, 100, 110, 120), timed("a/1", xqreply.JobRunning, 100, 150, 0)}
	want := "[[{0.00% 10.00%}] [] [{10.00% 10.00%}] 10 ms [{0.00% 50.00%}] [{50.00% 50.00%}] [] 50 ms]"
	if got := fmt.Sprint(tracks(steps)); got != want {
		t.Errorf("a track for each step: got %s, want %s", got, want)
	}

	for i := range 10_000 {
		steps = append(steps, timed(fmt.Sprint("a/", i+2), xqreply.JobDone, 100, 130, 140))
	}
	want = "[[{0.00% 50.00%}] [{30.00% 10.00%} {50.00% 50.00%}] [{10.00% 10.00%}] 50 ms]"
	if got := fmt.Sprint(tracks(steps)); got != want {
		t.Errorf("a track for the box: got %s, want %s", got, want)
	}

	if got := flowchart.NewTimeline(graphOf([]xqreply.Step{step("a/0")}), 200); got != nil {
		t.Errorf("without times: got %+v, want nil", got)
	}
}
