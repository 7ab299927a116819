// Package stepname builds and parses the names of a workflow's steps:
//
//	<workflow>/<type>/<number>
//	<workflow>/~<parent>/<type>/<number>
//
// The second form is that of a step which the handler of another has added. In the type, "%" and "/" are
// escaped, so a name has one reading, although a workflow's ID can be any text. The forms are part of the
// replicated behavior, and the Node and Python packages build them too.
//
// Imported by the server, its tools, and the Go library for workers.
package stepname
