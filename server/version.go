package server

import "github.com/millrace-io/millrace/internal/release"

// Version is the release of this program. With the suffix -dev it is the upcoming release.
const Version = release.Version
