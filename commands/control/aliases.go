package control

import "github.com/millrace-io/millrace/commands"

// Aliases for names in package commands, so that command definitions read the same in both packages.
type (
	Command   = commands.Command
	Argument  = commands.Argument
	ServeCall = commands.ServeCall
)

// Classes.
const (
	Own      = commands.Own
	Deferred = commands.Deferred
	Barrier  = commands.Barrier
)

// Flags.
const (
	Admin          = commands.Admin
	AllowBusy      = commands.AllowBusy
	Fast           = commands.Fast
	Loading        = commands.Loading
	NoAsyncLoading = commands.NoAsyncLoading
	NoAuth         = commands.NoAuth
	NoMulti        = commands.NoMulti
	NoScript       = commands.NoScript
	PubSub         = commands.PubSub
	ReadOnly       = commands.ReadOnly
	Stale          = commands.Stale
)

// Categories.
const (
	CatAdmin      = commands.CatAdmin
	CatConnection = commands.CatConnection
	CatDangerous  = commands.CatDangerous
	CatFast       = commands.CatFast
	CatPubSub     = commands.CatPubSub
	CatRead       = commands.CatRead
	CatSlow       = commands.CatSlow
	CatStream     = commands.CatStream
)

// Traits.
const (
	NeedsDebug      = commands.NeedsDebug
	NotQueued       = commands.NotQueued
	InSubscribed    = commands.InSubscribed
	ChangesDelivery = commands.ChangesDelivery
	NotPaused       = commands.NotPaused
	SetsCaching     = commands.SetsCaching
	Stateless       = commands.Stateless
)
