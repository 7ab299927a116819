package console

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// keyTree groups the keys under a prefix by the parts of their names, which are separated by colons.
type keyTree struct {
	keyPrefix      // the root: Keys is the number of keys scanned
	Partly    bool // the scan stopped early, so the counts are lower bounds
}

// keyPrefix is a node of a keyTree.
type keyPrefix struct {
	Prefix   display.Text // ends with a colon, except at the root
	Name     display.Text // the part of Prefix after the parent's prefix
	Keys     int
	Children []*keyPrefix // most keys first
	Omitted  int          // number of children that are not shown
	database int
}

const (
	// The scan for a tree stops after keyScanTimeout, maxTreeKeys or maxCountedPrefixes, whichever comes first.
	maxTreeKeys        = 100_000
	maxCountedPrefixes = 50_000
	// treeScan is the COUNT of each SCAN.
	treeScan = 2000
	// treeDepth is the number of levels counted below the root. Selecting a prefix makes it the root.
	treeDepth = 3
	// maxPrefix is the length of the longest prefix in bytes. Prefixes appear in URLs.
	maxPrefix = 500
	// maxChildren and maxPrefixes limit the prefixes shown per parent and in total.
	maxChildren = 30
	maxPrefixes = 300
)

// loadKeyTree scans the non-stream keys that start with root.
func loadKeyTree(r *request, database int, root display.Text) (*keyTree, error) {
	tree := &keyTree{keyPrefix: keyPrefix{Prefix: root, database: database}, Partly: true}
	scan, counts := &keysPage{Database: database, Prefix: root, Next: "0"}, map[string]int{}
	until := time.Now().Add(keyScanTimeout)
	for tree.Partly && tree.Keys < maxTreeKeys && len(counts) < maxCountedPrefixes && time.Now().Before(until) {
		keys, err := r.scanKeys(scan, treeScan)
		if err != nil {
			return nil, err
		}
		for _, k := range keys {
			countPrefixes(counts, string(k.Stream), len(root))
		}
		tree.Keys += len(keys)
		tree.Partly = scan.Next != "0"
	}
	tree.grow(counts)
	return tree, nil
}

// countPrefixes counts a key under each of its first prefixes that are longer than from bytes.
func countPrefixes(counts map[string]int, name string, from int) {
	name = strings.Clone(name[:min(len(name), maxPrefix)]) // the map must not keep a huge name in memory
	for i, depth := from, 0; i < len(name) && depth < treeDepth; i++ {
		if name[i] == ':' {
			counts[name[:i+1]]++
			depth++
		}
	}
}

// grow adds the prefixes with the most keys. A parent has at least as many keys as its child and sorts before it, so it is added first.
func (t *keyTree) grow(counts map[string]int) {
	shown := map[string]*keyPrefix{string(t.Prefix): &t.keyPrefix}
	byKeys := func(a, b string) int { return cmp.Or(cmp.Compare(counts[b], counts[a]), strings.Compare(a, b)) }
	for _, prefix := range slices.SortedFunc(maps.Keys(counts), byKeys) {
		start := max(strings.LastIndexByte(prefix[:len(prefix)-1], ':')+1, len(t.Prefix))
		switch parent := shown[prefix[:start]]; {
		case parent == nil:
		case len(parent.Children) == maxChildren || len(shown) > maxPrefixes:
			parent.Omitted++
		default:
			shown[prefix] = &keyPrefix{Prefix: display.Text(prefix), Name: display.Text(prefix[start:]), Keys: counts[prefix], database: t.database}
			parent.Children = append(parent.Children, shown[prefix])
		}
	}
}

// Path returns the root's prefix split into its parts, outermost first.
func (t *keyTree) Path() (path []*keyPrefix) {
	root := abridge(t.Prefix, maxPrefix)
	end := 0
	for part := range strings.SplitAfterSeq(string(root), ":") {
		end += len(part)
		if part != "" {
			path = append(path, &keyPrefix{Prefix: root[:end], Name: display.Text(part), database: t.database})
		}
	}
	return path
}

// Link returns the URL of the page that lists the keys with this prefix.
func (p *keyPrefix) Link() string {
	return "/keys?" + url.Values{"db": {strconv.Itoa(p.database)}, "prefix": {string(p.Prefix)}}.Encode()
}
