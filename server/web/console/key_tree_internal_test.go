package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/display"
)

func treeOf(root string, keys ...string) *keyTree {
	counts := map[string]int{}
	for _, k := range keys {
		countPrefixes(counts, k, len(root))
	}
	tree := &keyTree{keyPrefix: keyPrefix{Prefix: display.Text(root), Keys: len(keys)}}
	tree.grow(counts)
	return tree
}

func outline(p *keyPrefix) string {
	var children []string
	for _, c := range p.Children {
		children = append(children, outline(c))
	}
	return strings.TrimSuffix(fmt.Sprint(p.Name, p.Keys, children), "[]")
}

func TestKeyTree(t *testing.T) {
	for _, row := range []struct{ name, root, keys, want string }{
		{"no separator", "", "a b", "2 "},
		{"most keys first", "", "a:1 b:x:1 b:x:2 b:y:1 b:2 c", "6 [b:4 [x:2  y:1 ] a:1 ]"},
		{"empty parts", "", ":a ::b", "2 [:2 [:1 ]]"},
		{"three levels", "", "a:b:c:d:e", "1 [a:1 [b:1 [c:1 ]]]"},
		{"under a root", "a:b:", "a:b:c:d:e", "1 [c:1 [d:1 ]]"},
		{"a root within a part", "us", "user:1 us:2", "2 [:1  er:1 ]"},
		{"not UTF-8", "", "\xff:1", `1 [\xff:1 ]`},
		{"a huge prefix", "", strings.Repeat("x", 1<<20) + ":1", "1 "},
	} {
		if got := outline(&treeOf(row.root, strings.Fields(row.keys)...).keyPrefix); got != row.want {
			t.Errorf("%s: %q, want %q", row.name, got, row.want)
		}
	}
}

func TestKeyTreeIsBounded(t *testing.T) {
	var keys []string
	for i := range 40_000 {
		keys = append(keys, fmt.Sprintf("%d:%d:%d:k", i%100, i%2000, i))
	}
	tree := treeOf("", keys...)
	if shown := strings.Count(outline(&tree.keyPrefix), ":"); shown != maxPrefixes || tree.Omitted != 100-maxChildren {
		t.Errorf("%d prefixes are shown, and %d omitted at the root", shown, tree.Omitted)
	}
}
