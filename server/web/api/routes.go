package api

// Route maps a URL of the plain HTTP API to a call.
type Route struct {
	// Pattern is an http.ServeMux pattern. Its wildcards are fields of the request.
	Pattern string
	Service string
	Call    string
	// Body names the request field that the body holds. It is "*" if the body is the whole request, and "" if there is no body. Fields
	// that are in neither the path nor the body come from the query.
	Body string
}

// Routes lists all routes of the API.
var Routes = []Route{
	{"GET /v1/streams", "Streams", "List", ""},
	{"GET /v1/streams/{stream}", "Streams", "Info", ""},
	{"DELETE /v1/streams/{stream}", "Streams", "Delete", ""},
	{"POST /v1/streams/{stream}/entries", "Streams", "Append", "fields"},
	{"POST /v1/streams/{stream}/batches", "Streams", "AppendBatch", "*"},
	{"GET /v1/streams/{stream}/entries", "Streams", "Read", ""},
	{"GET /v1/streams/{stream}/latest", "Streams", "GetLatest", ""},
	{"DELETE /v1/streams/{stream}/entries/{ids}", "Streams", "DeleteEntries", ""},
	{"GET /v1/streams/{stream}/follow", "Streams", "Follow", ""},
	{"POST /v1/streams/{stream}/trim", "Streams", "Trim", "*"},
	{"PUT /v1/streams/{stream}/topic", "Streams", "CreateTopic", "*"},
	{"GET /v1/streams/{stream}/shards", "Streams", "ListShards", ""},
	{"GET /v1/streams/{stream}/retention", "Streams", "GetRetention", ""},
	{"POST /v1/streams/{stream}/retention", "Streams", "UpdateRetention", "*"},
	{"GET /v1/streams/{stream}/schedules", "Streams", "ListSchedules", ""},
	{"PUT /v1/streams/{stream}/schedules/{name}", "Streams", "CreateSchedule", "*"},
	{"DELETE /v1/streams/{stream}/schedules/{name}", "Streams", "CancelSchedule", ""},

	{"GET /v1/streams/{stream}/groups", "Groups", "List", ""},
	{"GET /v1/streams/{stream}/groups/{group}", "Groups", "Info", ""},
	{"PUT /v1/streams/{stream}/groups/{group}", "Groups", "Create", "*"},
	{"DELETE /v1/streams/{stream}/groups/{group}", "Groups", "Delete", ""},
	{"POST /v1/streams/{stream}/groups/{group}/read", "Groups", "Read", "*"},
	{"POST /v1/streams/{stream}/groups/{group}/acknowledge", "Groups", "Acknowledge", "*"},
	{"POST /v1/streams/{stream}/groups/{group}/release", "Groups", "Release", "*"},
	{"POST /v1/streams/{stream}/groups/{group}/extend", "Groups", "Extend", "*"},
	{"GET /v1/streams/{stream}/groups/{group}/pending", "Groups", "Pending", ""},
	{"PUT /v1/streams/{stream}/groups/{group}/position", "Groups", "SetPosition", "*"},
	{"POST /v1/streams/{stream}/groups/{group}/pause", "Groups", "Pause", "*"},
	{"POST /v1/streams/{stream}/groups/{group}/resume", "Groups", "Resume", "*"},
	{"GET /v1/streams/{stream}/groups/{group}/settings", "Groups", "GetSettings", ""},
	{"POST /v1/streams/{stream}/groups/{group}/settings", "Groups", "UpdateSettings", "*"},
	{"POST /v1/streams/{stream}/groups/{group}/redrive", "Groups", "Redrive", "*"},

	{"GET /v1/streams/{stream}/groups/{group}/jobs", "Jobs", "List", ""},
	{"GET /v1/streams/{stream}/groups/{group}/job-counts", "Jobs", "Count", ""},
	{"GET /v1/streams/{stream}/groups/{group}/jobs/{id}", "Jobs", "Get", ""},
	{"GET /v1/streams/{stream}/groups/{group}/jobs/{id}/follow", "Jobs", "Follow", ""},
	{"GET /v1/streams/{stream}/groups/{group}/named-jobs/{name}", "Jobs", "GetByName", ""},
	{"POST /v1/streams/{stream}/groups/{group}/jobs/{id}/retry", "Jobs", "Retry", "*"},
	{"POST /v1/streams/{stream}/jobs/{id}/cancel", "Jobs", "Cancel", "*"},

	{"GET /v1/streams/{stream}/workflows", "Workflows", "List", ""},
	{"GET /v1/streams/{stream}/workflows/{id}", "Workflows", "Get", ""},
	{"DELETE /v1/streams/{stream}/workflows/{id}", "Workflows", "Forget", ""},
	{"GET /v1/streams/{stream}/workflows/{id}/steps", "Workflows", "ListSteps", ""},
	{"GET /v1/streams/{stream}/workflows/{id}/wait", "Workflows", "Wait", ""},
	{"POST /v1/streams/{stream}/workflows/{id}/retry", "Workflows", "Retry", "*"},
	{"POST /v1/streams/{stream}/workflows/{id}/cancel", "Workflows", "Cancel", "*"},

	{"POST /v1/channels/{channel}/messages", "Messages", "Publish", "*"},
	{"GET /v1/channels/{channels}/messages", "Messages", "Subscribe", ""},

	{"GET /v1/nodes", "Nodes", "List", ""},
	{"GET /v1/health", "Nodes", "Health", ""},
}
