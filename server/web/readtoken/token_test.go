package readtoken_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/web/readtoken"
)

const (
	key   = "0123456789abcdef0123456789abcdef"
	other = "fedcba9876543210fedcba9876543210"
	hs256 = `{"alg":"HS256","typ":"JWT"}`
)

var now = time.Unix(1_800_000_000, 0)

// signed builds a token as RFC 7515 describes, without the library.
func signed(key, header, claims string) string {
	encode := base64.RawURLEncoding.EncodeToString
	text := encode([]byte(header)) + "." + encode([]byte(claims))
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(text))
	return text + "." + encode(mac.Sum(nil))
}

func TestVerify(t *testing.T) {
	const good = `{"streams":["a"],"exp":1800000001}`
	with := func(claims string) string { return signed(key, hs256, claims) }
	for _, row := range []struct{ name, token, want string }{
		{"valid", with(good), ""},
		{"other claims of any type", with(`{"streams":["a"],"exp":1800000000.5,"nbf":1800000000,"sub":7,"aud":{}}`), ""},
		{"another order in the header", signed(key, `{"typ":"JWT","alg":"HS256"}`, good), ""},
		{"another order and key", signed(other, `{"typ":"JWT","alg":"HS256"}`, good), "invalid signature"},
		{"no signature", with(good)[:strings.LastIndex(with(good), ".")+1], "invalid signature"},
		{"a fourth segment", with(good) + ".", "malformed"},
		{"another key", signed(other, hs256, good), "invalid signature"},
		{"the unset alternate key", signed("", hs256, good), "invalid signature"},
		{"no algorithm", signed(key, `{}`, good), "HS256"},
		{"algorithm none", signed(key, `{"alg":"none"}`, good), "HS256"},
		{"another algorithm", signed(key, `{"alg":"HS512"}`, good), "HS256"},
		{"empty", "", "malformed"},
		{"no JWT", "a.b.c", "malformed"},
		{"exp as text", with(`{"streams":["a"],"exp":"tomorrow"}`), "malformed"},
		{"streams as text", with(`{"streams":"a","exp":1800000001}`), "arrays of strings"},
		{"null claims", with(`null`), "no expiry"},
		{"no exp", with(`{"streams":["a"]}`), "no expiry"},
		{"exp now", with(`{"streams":["a"],"exp":1800000000}`), "expired"},
		{"negative exp", with(`{"streams":["a"],"exp":-1e300}`), "expired"},
		{"exp in milliseconds", with(`{"streams":["a"],"exp":1800000001000}`), "milliseconds"},
		{"huge nbf", with(`{"streams":["a"],"exp":1800000001,"nbf":1e300}`), "milliseconds"},
		{"nbf within the leeway", with(`{"streams":["a"],"exp":1800000099,"nbf":1800000060}`), ""},
		{"future nbf", with(`{"streams":["a"],"exp":1800000099,"nbf":1800000061}`), "not valid yet"},
		{"no stream", with(`{"stream":["a"],"exp":1800000001}`), "names no stream"},
		{"empty prefix", with(`{"stream_prefixes":["a",""],"exp":1800000001}`), "empty prefix"},
		{"null prefix", with(`{"stream_prefixes":[null],"exp":1800000001}`), "empty prefix"},
		{"a job", with(`{"stream_jobs":[{"stream":"a","group":"g","id":"1-0"}],"exp":1800000001}`), ""},
		{"a job and a stream", with(`{"streams":["a"],"stream_jobs":[{"stream":"a","group":"g","id":"1-0"}],"exp":1800000001}`), "both"},
		{"a job by name", with(`{"stream_jobs":[{"stream":"a","group":"g","name":"n"}],"exp":1800000001}`), "incomplete job"},
		{"a job without a group", with(`{"stream_jobs":[{"stream":"a","id":"1-0"}],"exp":1800000001}`), "incomplete job"},
		{"a job as text", with(`{"stream_jobs":["1-0"],"exp":1800000001}`), "array of objects"},
		{"an application's own claim", with(`{"streams":["a"],"jobs":7,"exp":1800000001}`), ""},
		{"too long", with(`{"streams":["` + strings.Repeat("a", 4000) + `"],"exp":1800000001}`), "the limit is 4096"},
	} {
		_, err := readtoken.Verify(row.token, readtoken.Keys{key}, now)
		if (err == nil) != (row.want == "") || err != nil && !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: got %v, want %q", row.name, err, row.want)
		}
	}
}

func TestNamesAndPrefixesAreLiteral(t *testing.T) {
	scope := readtoken.Scope{Streams: []string{"a", "b*"}, Prefixes: []string{"chat:1:", "[x]?"}}
	for stream, want := range map[string]bool{
		"a": true, "ab": false, "A": false, "": false, "b*": true, "bc": false,
		"chat:1:": true, "chat:1:x": true, "chat:12": false, "[x]?y": true, "xy": false,
	} {
		if got := scope.Permits(stream); got != want {
			t.Errorf("%q is permitted: %t", stream, got)
		}
	}
}

func TestGrantLastsUntilItsExpiryOrTheRemovalOfItsKey(t *testing.T) {
	token, err := readtoken.Sign(key, readtoken.Scope{Streams: []string{"a"}}, now.Add(time.Millisecond))
	must.OK(t, err)
	if want := signed(key, hs256, `{"streams":["a"],"exp":1800000001}`); token != want {
		t.Errorf("token %s, want %s", token, want)
	}
	grant, err := readtoken.Verify(token, readtoken.Keys{other, key}, now)
	must.OK(t, err)
	must.OK(t, grant.Check(readtoken.Keys{key}, now.Add(time.Second-1)))
	if grant.Check(readtoken.Keys{key}, now.Add(time.Second)) == nil || grant.Check(readtoken.Keys{other}, now) == nil {
		t.Error("the grant outlasts its expiry or its key")
	}
}

func TestTokenForJobsHasNoClaimForStreams(t *testing.T) {
	token, err := readtoken.Sign(key, readtoken.Scope{Jobs: []readtoken.Job{{Stream: "a", Group: "g", ID: "1-0"}}}, now)
	must.OK(t, err)
	if want := signed(key, hs256, `{"stream_jobs":[{"stream":"a","group":"g","id":"1-0"}],"exp":1800000000}`); token != want {
		t.Errorf("token %s, want %s", token, want)
	}
}
