//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"errors"

	"github.com/millrace-io/millrace/internal/clients/tracking"
)

var (
	errCachingOff = errors.New("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled")
	errCachingYes = errors.New("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
	errCachingNo  = errors.New("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
)

// CheckCaching validates a CLIENT CACHING command for a client with the tracking status s.
func CheckCaching(args [][]byte, s tracking.Status) error {
	yes := EqualFold(args[2], "yes")
	switch {
	case !s.On:
		return errCachingOff
	case !yes && !EqualFold(args[2], "no"):
		return ErrSyntax
	case yes && !s.OptIn:
		return errCachingYes
	case !yes && !s.OptOut:
		return errCachingNo
	}
	return nil
}
