//go:build gate

package web

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/millrace-io/millrace/integration/node"
)

// describedCalls has a request for each operation of openapi.json, in an order in which all succeed.
var describedCalls = []struct{ operation, query, body string }{
	{"POST /v1/streams/{stream}/entries", "?id=1-0&max_length=100", `{"f": "v", "n": 12}`},
	{"POST /v1/streams/{stream}/batches", "", `{"entries": [{"fields": [["f", "v"], ["f", {"base64": "/w=="}]]}]}`},
	{"GET /v1/streams/{stream}/entries", "?newest_first=true", ""},
	{"GET /v1/streams/{stream}/follow", "", ""},
	{"GET /v1/streams", "?pattern=s*", ""},
	{"GET /v1/streams/{stream}", "", ""},
	{"PUT /v1/streams/{stream}/groups/{group}", "", ""},
	{"POST /v1/streams/{stream}/groups/{group}/read", "", `{"consumer": "ann", "count": 2}`},
	{"GET /v1/streams/{stream}/groups/{group}/pending", "?consumer=ann", ""},
	{"POST /v1/streams/{stream}/groups/{group}/extend", "", `{"consumer": "ann", "ids": ["1-0"]}`},
	{"POST /v1/streams/{stream}/groups/{group}/release", "", `{"consumer": "ann", "ids": ["1-0", "2-0"], "failed": true}`},
	{"POST /v1/streams/{stream}/groups/{group}/acknowledge", "", `{"ids": ["1-0"]}`},
	{"PUT /v1/streams/{stream}/groups/{group}/position", "", `{"after": "$"}`},
	{"POST /v1/streams/{stream}/groups/{group}/pause", "", `{"duration_ms": 60000}`},
	{"POST /v1/streams/{stream}/groups/{group}/resume", "", ""},
	{"POST /v1/streams/{stream}/groups/{group}/settings", "", `{"settings": {"ack_wait_ms": 30000, "max_deliveries": 3}, "unset": ["rate"]}`},
	{"GET /v1/streams/{stream}/groups/{group}/settings", "", ""},
	{"POST /v1/streams/{stream}/groups/{group}/redrive", "", ""},
	{"GET /v1/streams/{stream}/groups/{group}/jobs", "?state=waiting", ""},
	{"GET /v1/streams/{stream}/groups/{group}/job-counts", "", ""},
	{"GET /v1/streams/{stream}/groups/{group}/jobs/{id}", "", ""},
	{"GET /v1/streams/{stream}/groups/{group}/jobs/{id}/follow", "", ""},
	{"GET /v1/streams/{stream}/groups/{group}/named-jobs/{name}", "", ""},
	{"POST /v1/streams/{stream}/groups/{group}/jobs/{id}/retry", "", ""},
	{"POST /v1/streams/{stream}/jobs/{id}/cancel", "", ""},
	{"GET /v1/streams/{stream}/workflows", "", ""},
	{"GET /v1/streams/{stream}/workflows/{id}", "", ""},
	{"GET /v1/streams/{stream}/workflows/{id}/steps", "", ""},
	{"POST /v1/streams/{stream}/workflows/{id}/retry", "", ""},
	{"POST /v1/streams/{stream}/workflows/{id}/cancel", "", ""},
	{"GET /v1/streams/{stream}/workflows/{id}/wait", "?wait_ms=600000", ""},
	{"DELETE /v1/streams/{stream}/workflows/{id}", "", ""},
	{"PUT /v1/streams/{stream}/schedules/{name}", "", `{"every_ms": 3600000, "fields": {"f": "v"}}`},
	{"GET /v1/streams/{stream}/schedules", "", ""},
	{"DELETE /v1/streams/{stream}/schedules/{name}", "", ""},
	{"GET /v1/streams/{stream}/groups/{group}", "", ""},
	{"GET /v1/streams/{stream}/groups", "", ""},
	{"DELETE /v1/streams/{stream}/groups/{group}", "", ""},
	{"DELETE /v1/streams/{stream}/entries/{id}", "", ""},
	{"POST /v1/streams/{stream}/trim", "", `{"max_length": 0}`},
	{"DELETE /v1/streams/{stream}", "", ""},
	{"PUT /v1/streams/{stream}/topic", "", `{"shards": 4, "key": "f"}`},
	{"GET /v1/streams/{stream}/shards", "?value=v", ""},
	{"POST /v1/streams/{stream}/retention", "", `{"retention": {"max_length": 100, "compact_by": "f"}}`},
	{"GET /v1/streams/{stream}/retention", "", ""},
	{"GET /v1/streams/{stream}/latest", "?value=v", ""},
	{"GET /v1/channels/{channel}/messages", "?patterns=a*&patterns=b*", ""},
	{"POST /v1/channels/{channel}/messages", "", `{"data": "hello"}`},
	{"GET /v1/nodes", "", ""},
	{"GET /v1/health", "", ""},
}

// Responses match the schemas in openapi.json.
func TestAPIAnswersAsDescribed(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	node.MustDo(t, p.Client(), "XQ.SCHEDULE", "s", "gate", "IN", 3_600_000, "*", "f", "v")
	node.MustDo(t, p.Client(), "XQ.SCHEDULE", "s", "1-0/a/0", "AFTER", "other", 1, "gate", "*", "type", "a")
	doc, err := openapi3.NewLoader().LoadFromData(request(t, "GET", p.Console()+"/v1/openapi.json", "").body)
	if err != nil {
		t.Fatal(err)
	}
	operations := map[string]*openapi3.Operation{}
	for path, item := range doc.Paths.Map() {
		for method, operation := range item.Operations() {
			operations[method+" "+path] = operation
		}
	}
	for _, c := range describedCalls {
		operation := operations[c.operation]
		if operation == nil {
			t.Errorf("%s is not described", c.operation)
			continue
		}
		delete(operations, c.operation)
		method, path, _ := strings.Cut(strings.NewReplacer("{stream}", "s", "{group}", "g", "{name}", "n", "{id}", "1-0", "{channel}", "c").Replace(c.operation), " ")
		answer, schema := answerOf(t, method, p.Console()+path+c.query, c.body, operation, doc)
		if err := schema.VisitJSON(answer, openapi3.EnableJSONSchema2020()); err != nil {
			t.Errorf("%s: %v", c.operation, err)
		}
	}
	for operation := range operations {
		t.Errorf("%s is described, but not tested", operation)
	}
}

// eventData extracts the event type of a streaming operation from its description.
var eventData = regexp.MustCompile(`Each event's data is one (\w+) as JSON`)

// answerOf returns the response to a call, or the data of its first event, together with its schema.
func answerOf(t *testing.T, method, address, body string, operation *openapi3.Operation, doc *openapi3.T) (answer any, schema *openapi3.Schema) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, address, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	described := operation.Responses.Status(http.StatusOK).Value
	kind := response.Header.Get("Content-Type")
	content := described.Content[kind]
	if response.StatusCode != http.StatusOK || content == nil {
		text, _ := io.ReadAll(response.Body)
		t.Fatalf("%s %s: %s, %s: %s", method, address, response.Status, kind, text)
	}
	if kind == "application/json" {
		err = json.NewDecoder(response.Body).Decode(&answer)
		schema = content.Schema.Value
	} else {
		schema = doc.Components.Schemas[eventData.FindStringSubmatch(*described.Description)[1]].Value
		lines := bufio.NewScanner(response.Body)
		for lines.Scan() {
			if data, is := strings.CutPrefix(lines.Text(), "data: "); is {
				err = json.Unmarshal([]byte(data), &answer)
				break
			}
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return answer, schema
}
