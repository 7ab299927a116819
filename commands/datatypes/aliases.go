package datatypes

import "github.com/millrace-io/millrace/commands"

// Aliases for names in package commands, so that command definitions read the same in both packages.
type (
	Argument = commands.Argument
	Call     = commands.Call
	Command  = commands.Command
	KeySpec  = commands.KeySpec
)

// Classes.
const (
	Log  = commands.Log
	Read = commands.Read
)

// Flags.
const (
	Blocking    = commands.Blocking
	DenyOOM     = commands.DenyOOM
	Fast        = commands.Fast
	MovableKeys = commands.MovableKeys
	NoScript    = commands.NoScript
	ReadOnly    = commands.ReadOnly
	Write       = commands.Write
)

// Categories.
const (
	CatBitmap      = commands.CatBitmap
	CatBlocking    = commands.CatBlocking
	CatFast        = commands.CatFast
	CatGeo         = commands.CatGeo
	CatHash        = commands.CatHash
	CatHyperLogLog = commands.CatHyperLogLog
	CatList        = commands.CatList
	CatRead        = commands.CatRead
	CatSet         = commands.CatSet
	CatSlow        = commands.CatSlow
	CatSortedSet   = commands.CatSortedSet
	CatString      = commands.CatString
	CatWrite       = commands.CatWrite
)
