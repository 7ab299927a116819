package console

import "net/http"

// apiPage is the API reference. Its template is generated from the .proto files by a test in server/web/api.
var apiPage = &page{name: "api"}

// showAPI needs no login: the page is the same for everyone, except for the URL in its examples.
func (c *Console) showAPI(w http.ResponseWriter, r *http.Request) {
	origin := "http://" + r.Host
	if r.TLS != nil {
		origin = "https://" + r.Host
	}
	c.render(w, r, http.StatusOK, apiPage, &view{Title: "API", Data: origin})
}
