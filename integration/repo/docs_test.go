package repo_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

// The index of the manual has every page, and no link in the project is dead.
func TestLinksLeadToPages(t *testing.T) {
	t.Chdir(root)
	indexed := map[string]bool{"docs/README.md": true}
	pages := filesBelow(t, ".", ".md")
	headings := map[string]map[string]bool{}
	for _, page := range pages {
		dir := path.Dir(page)
		if dir == "changelog/unreleased" {
			dir = "." // that of CHANGELOG.md, where the text will stand
		}
		for _, link := range links(textOf(t, page)) {
			address, heading, _ := strings.Cut(link, "#")
			target := page
			if address != "" {
				target = path.Join(dir, address)
			}
			if page == "docs/README.md" {
				indexed[target] = true
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: %s is not the address of a page", page, link)
				continue
			}
			if heading != "" && headings[target] == nil {
				headings[target] = headingsOf(textOf(t, target))
			}
			if heading != "" && !headings[target][heading] {
				t.Errorf("%s: %s has no heading #%s", page, target, heading)
			}
		}
	}
	for _, page := range pages {
		if strings.HasPrefix(page, "docs/") && !indexed[page] {
			t.Errorf("docs/README.md has no link to %s", page)
		}
	}
}

// Comments, help texts and errors name pages by their place in the project.
func TestCodeNamesPagesThatAreThere(t *testing.T) {
	t.Chdir(root)
	named := regexp.MustCompile(`docs/[\w/-]+\.md`)
	for _, file := range filesBelow(t, ".", ".go", ".yaml", ".yml", ".sh", ".proto") {
		for _, page := range named.FindAllString(textOf(t, file), -1) {
			if _, err := os.Stat(page); err != nil {
				t.Errorf("%s names %s, which is not there", file, page)
			}
		}
	}
}

// The code of the patterns in messaging/README.md, and the workflow and the test of typed jobs, is that of examples,
// which run as tests. A whole program there is the file of an Example, but for the server's address.
func TestCodeOfPatternsIsTested(t *testing.T) {
	t.Chdir(root)
	plain := func(text string) string { return regexp.MustCompile(`(?m)^\s+`).ReplaceAllString(text, "") }
	asExample := strings.NewReplacer("package main\n", "", "func main()", "func Example()", `"redis://127.0.0.1:6379"`, "address()")
	output := regexp.MustCompile(`(?m)^// (Unordered o|O)utput:.*\n(//.*\n)*`)
	var examples strings.Builder
	for _, file := range filesBelow(t, "messaging", "example_test.go") {
		examples.WriteString(output.ReplaceAllString(plain(textOf(t, "messaging/"+file)), ""))
	}
	pages := textOf(t, "messaging/README.md")
	_, typedJobs, _ := strings.Cut(textOf(t, "docs/build/go.md"), "### Workflows\n")
	typedJobs, _, _ = strings.Cut(typedJobs, "\n## ")
	pages += typedJobs
	parts := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(pages, -1)
	if len(parts) == 0 {
		t.Error("the page has no code")
	}
	for _, part := range parts {
		if !strings.Contains(examples.String(), plain(asExample.Replace(part[1]))) {
			t.Errorf("no example_test.go below messaging has this code:\n%s", part[1])
		}
	}
}

func textOf(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// filesBelow returns the files whose names end in one of the ways, but not those that others have written.
func filesBelow(t *testing.T, dir string, ends ...string) (files []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(dir), ".", func(file string, d fs.DirEntry, err error) error {
		if d != nil && d.IsDir() && (d.Name() == ".git" || d.Name() == "node_modules" || d.Name() == "dist") {
			return fs.SkipDir
		}
		for _, end := range ends {
			if strings.HasSuffix(file, end) {
				files = append(files, file)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

var (
	code    = regexp.MustCompile("(?ms)^```.*?^```$|`[^`\n]*`|^    .*?$")
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.+)$`)
	named   = regexp.MustCompile(`<a id="([^"]+)">`)
)

// links returns the addresses in a page that lead to files of the project.
func links(text string) (addresses []string) {
	for _, m := range link.FindAllStringSubmatch(code.ReplaceAllString(text, ""), -1) {
		if !strings.Contains(m[1], ":") {
			addresses = append(addresses, m[1])
		}
	}
	return addresses
}

// headingsOf returns the names by which links can lead to the headings of a page.
func headingsOf(text string) map[string]bool {
	names := map[string]bool{}
	for _, m := range named.FindAllStringSubmatch(text, -1) {
		names[m[1]] = true
	}
	for _, m := range heading.FindAllStringSubmatch(text, -1) {
		names[strings.Map(func(r rune) rune {
			switch {
			case r == ' ':
				return '-'
			case strings.ContainsRune("-_", r) || '0' <= r && r <= '9' || 'a' <= r && r <= 'z':
				return r
			}
			return -1
		}, strings.ToLower(m[1]))] = true
	}
	return names
}
