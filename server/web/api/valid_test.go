//go:build gate

package api_test

import (
	"os"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/web/api"
)

// Tools consume the description, so it must be valid and contain every route.
func TestOpenAPIIsValid(t *testing.T) {
	text, err := os.ReadFile("openapi.json")
	must.OK(t, err)
	doc, err := openapi3.NewLoader().LoadFromData(text)
	must.OK(t, err)
	if err := doc.Validate(t.Context()); err != nil {
		t.Error(err)
	}
	described := 0
	for _, path := range doc.Paths.Map() {
		described += len(path.Operations())
	}
	if described != len(api.Routes) {
		t.Errorf("%d operations are described, there are %d routes", described, len(api.Routes))
	}
}
