// Package console is the node's web UI. It shows the node's health, the streams with their consumer groups, and remedies for groups
// that are lagging.
//
// Invariants:
//
//  1. The console is an ordinary authenticated client. Everything that it shows or does is a command on a connection that Open has
//     logged in for the request, so it can do exactly what that user can do with redis-cli.
//  2. Client-supplied names and values are always escaped as text. There are no inline scripts or style attributes, and the
//     Content-Security-Policy forbids them.
//  3. Every change is a POST, which other origins cannot send.
//  4. Every page works without JavaScript, except for live updates. A live page is re-rendered on the server, and the browser applies
//     the differences.
//  5. A terminal keeps its connection for the next command, which must have the same login as the first.
//  6. A browser is logged in for as long as its connection lasts, so a user who may kill clients can log it out from any node.
//  7. A reply that is too long or endless is truncated, and the page shows a notice. So does a page whose counts come from a partial
//     scan.
//  8. A form runs once for each load of its page, and keeps its input after a refusal or a login. prepareForms and Console.submit do
//     that for every POST form. A stored response or draft is shown only to its user, and is bounded in size and time.
//  9. A form with a preview submits its fields, never the previewed command, and changes only the fields that were edited.
//
// A page is a template in the pages directory, plus a function that loads its data. The package depends on the report types of package
// overview. Imported by server/web.
package console
