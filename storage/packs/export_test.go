package packs

// HeaderOf returns the header of a file of that format.
var HeaderOf = headerOf
