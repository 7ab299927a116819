// Package repo has the tests of the repository as a whole: layers, libraries, and the
// agreement of the manual with the code. They run in the module's root directory, and start no node.
package repo
