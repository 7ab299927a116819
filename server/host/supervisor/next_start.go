package supervisor

import (
	"context"

	"github.com/millrace-io/millrace/server/config"
)

// NextStart describes what the process would run after restarting itself.
type NextStart struct {
	Version string         // of the binary on disk
	Config  *config.Config // nil if only that binary can read the settings
}

// Preview returns the next start, or the reason why it would fail.
type Preview func(context.Context) (NextStart, error)

type previewKey struct{}

// WithPreview returns a context for a node whose process restarts itself.
func WithPreview(ctx context.Context, p Preview) context.Context {
	return context.WithValue(ctx, previewKey{}, p)
}

// PreviewOf returns the Preview in ctx, or nil for a node that another program embeds.
func PreviewOf(ctx context.Context) Preview {
	p, _ := ctx.Value(previewKey{}).(Preview)
	return p
}
