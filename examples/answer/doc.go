// Answer streams the answer to a question to one browser, word by word, as a chat application does.
// No word is lost or repeated if the page is reloaded or Millrace is killed, and the answer is
// deleted after a day. Start both programs with the same key, and open http://127.0.0.1:3000:
//
//	export MILLRACE_HTTP_TOKEN_KEY=$(openssl rand -hex 32) MILLRACE_REQUIREPASS=sesame
//	millrace serve --http-allow-origins http://127.0.0.1:3000 &
//	go run ./examples/answer
//
// It uses only the HTTP API and a JWT library, so it translates to any language.
//
//   - site.go signs a read token for each page. Start here.
//   - page.html follows the stream with EventSource.
//   - writer.go appends the words.
//
// Nothing imports it.
package main
