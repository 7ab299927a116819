//go:build linux

package main

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"

	"testing"
)

func TestPlotHasABarForEachRatio(t *testing.T) {
	path := filepath.Join(t.TempDir(), "plot.svg")
	results := []finding{{What: "XADD <16>", Ratio: 2}, {What: "GET", Ratio: 0.01}, {What: "without a peer"}}
	if err := writePlot(path, results); err != nil {
		t.Fatal(err)
	}
	svg, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	found := make(map[string]int)
	for d := xml.NewDecoder(bytes.NewReader(svg)); ; {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		if start, ok := token.(xml.StartElement); ok {
			found[start.Name.Local]++
		}
	}
	if found["line"] != 2 {
		t.Errorf("%d bars, want 2:\n%s", found["line"], svg)
	}
}
