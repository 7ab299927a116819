package stepname

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// hashDigits is the length of Name.Parent.
const hashDigits = 16

var (
	escapeType   = strings.NewReplacer("%", "%25", "/", "%2F")
	unescapeType = strings.NewReplacer("%25", "%", "%2F", "/")
)

// Name is the parts of a step's name.
type Name struct {
	Workflow string
	Parent   string // the Hash of the step whose handler has added this one, or ""
	Type     string
	Number   string // decimal
}

// Parse reports whether a name has the form of a step's.
func Parse(name string) (n Name, ok bool) {
	var rest string
	rest, n.Number, _ = strings.CutLast(name, "/")
	n.Workflow, n.Type, _ = strings.CutLast(rest, "/")
	if n.Workflow == "" || n.Type == "" || n.Number == "" || strings.Trim(n.Number, "0123456789") != "" {
		return Name{}, false
	}

	if strings.Contains(n.Type, "%") { // Replace always allocates
		n.Type = unescapeType.Replace(n.Type)
	}
	id, parent, _ := strings.CutLast(n.Workflow, "/~")
	if id != "" && len(parent) == hashDigits && strings.Trim(parent, "0123456789abcdef") == "" {
		n.Workflow, n.Parent = id, parent
	}
	return n, true
}

// String is the inverse of Parse.
func (n Name) String() string {
	if n.Parent == "" {
		return n.Workflow + "/" + n.Short()
	}
	return n.Workflow + "/~" + n.Parent + "/" + n.Short()
}

// Short returns the name without its workflow and its parent.
func (n Name) Short() string { return escapeType.Replace(n.Type) + "/" + n.Number }

// Hash returns Name.Parent for the steps that a step adds.
func Hash(name string) string {
	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:hashDigits/2])
}

// WorkflowOf returns the ID of a step's workflow, or "" for any other name.
func WorkflowOf(name string) string {
	n, _ := Parse(name)
	return n.Workflow
}
