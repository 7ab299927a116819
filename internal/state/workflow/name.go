package workflow

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// hashDigits is the length of Name.Parent.
const hashDigits = 16

// Name is the name of a step, which has one of these forms:
//
//	<workflow>/<type>/<number>
//	<workflow>/~<parent>/<type>/<number>
type Name struct {
	Workflow string
	Parent   string // the hash of the name of the step whose handler has added this one, or ""
	typeName string // with "%" and "/" escaped
}

// ParseName reports whether a name has the form of a step's. The parts are substrings of the name.
func ParseName(name string) (n Name, ok bool) {
	rest, number, _ := strings.CutLast(name, "/")
	n.Workflow, n.typeName, _ = strings.CutLast(rest, "/")
	if number == "" || n.typeName == "" || n.Workflow == "" || strings.Trim(number, "0123456789") != "" {
		return Name{}, false
	}

	id, parent, _ := strings.CutLast(n.Workflow, "/~")
	if id != "" && len(parent) == hashDigits && strings.Trim(parent, "0123456789abcdef") == "" {
		n.Workflow, n.Parent = id, parent
	}
	return n, true
}

var unescapeType = strings.NewReplacer("%25", "%", "%2F", "/")

// Type returns the type of the step's job.
func (n Name) Type() string {
	if !strings.Contains(n.typeName, "%") {
		return n.typeName
	}
	return unescapeType.Replace(n.typeName)
}

// hashOf returns Name.Parent for the additions of a step. The libraries compute it too.
func hashOf(name string) string {
	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:hashDigits/2])
}

// workflowOf returns the ID of a step's workflow.
func workflowOf(name string) string {
	n, _ := ParseName(name)
	return n.Workflow
}
