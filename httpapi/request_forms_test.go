package httpapi

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"io"
	"strings"
	"testing"
)

// A loop that sends its empty variable as the first cursor must not get a part of the list.
func TestEveryListRefusesAForeignCursor(t *testing.T) {
	t.Parallel()
	words := strings.Fields("null NULL None nil undefined NaN true True false 0 10 100 1000 end string YR null%0A")

	withShop(t, 1, func(t *testing.T, s *shop) {
		for _, list := range []string{
			"links?", "links?order=newest&", "links?order=visits&", "tags?", "visits/links?",
			"keyspaces/default/used?", "keyspaces/default/unused?",
			"keyspaces/gifts/takes?", "keyspaces/gifts/takes?order=newest&", "keyspaces/gifts/labels?", "keyspaces/gifts/redemptions?",
			"keyspaces/gifts/codes?",
		} {
			for _, word := range words {
				s.send("GET /v1/"+list+"cursor="+word, "").wantStatus(400).wantText("next_cursor of the previous page")
			}
		}
		s.send("POST /v1/links/bulk/delete", `{"all":true,"cursor":"null"}`).wantStatus(400).wantText("next_cursor")

		// A cursor from a file ends with a line break.
		s.send("GET /v1/links?cursor=YWJj%0D%0A", "").wantStatus(200)

		// The cursors of other lists.
		const ofLinks, ofTakes = "YWJj", "AAAAAAAAAAE"
		for _, path := range []string{"takes?cursor=" + ofLinks, "redemptions?cursor=" + ofLinks, "redemptions?cursor=" + ofTakes, "labels?cursor=" + ofTakes, "codes?cursor=" + ofTakes} {
			s.send("GET /v1/keyspaces/gifts/"+path, "").wantStatus(400)
		}
	})
}

func TestACompressedBodyIsRefusedByName(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		const link = `{"url":"https://a.example/"}`
		for encoding, newWriter := range map[string]func(io.Writer) io.WriteCloser{
			"gzip":    func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) },
			"deflate": func(w io.Writer) io.WriteCloser { return zlib.NewWriter(w) },
		} {
			var body bytes.Buffer
			w := newWriter(&body)
			io.WriteString(w, link)
			w.Close()

			header, cause := "Content-Encoding: "+encoding, "Content-Encoding "+encoding
			for _, path := range []string{"/v1/keys", "/v1/keys/return", "/v1/keys/exclude", "/v1/links", "/v1/links/batch", "/rest/v3/short-urls"} {
				send(t, n.s, "POST", path, body.String(), header).wantStatus(415).wantText(cause)
			}
			send(t, n.s, "PUT", "/v1/cluster/snapshot", body.String(), header).wantStatus(400).wantText(cause)
		}

		// bzip2 begins with ten letters.
		const bzip2 = "BZh91AY&SY\xa2\x1d\x63\x5b\x00\x00\x00\x00\x80\x00\x0a\x20"
		send(t, n.s, "POST", "/v1/links", bzip2, "Content-Encoding: bzip2").wantStatus(415).wantText("Content-Encoding bzip2")

		// Some clients put their character set into the header.
		send(t, n.s, "POST", "/v1/links", `{"title":"Übersicht","url":"https://a.example/"}`, "Content-Encoding: UTF-8").wantStatus(201)
		send(t, n.s, "POST", "/v1/tags/rename", `{"to":"Ärzte","tag":"first"}`, "Content-Encoding: UTF-8").wantStatus(200)
		send(t, n.s, "POST", "/v1/links", link, "Content-Encoding: UTF-8").wantStatus(201)
	})
}

func TestARetryIsToldToSendTheSameBytes(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		const key = "Idempotency-Key: job-7"
		send(t, n.s, "POST", "/v1/keys", `{"count":1,"keyspace":"default"}`, key).wantStatus(201)
		send(t, n.s, "POST", "/v1/keys", `{"keyspace":"default","count":1}`, key).wantStatus(422).wantText("same bytes")
	})
}

// Gson writes the numbers of a parsed answer as floats.
func TestAShlinkRuleMayHaveItsPriorityAsAFloat(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		const rule = `{"longUrl":"https://b.example/","priority":1.0,"conditions":[{"type":"device","matchValue":"ios"}]}`
		send(t, n.s, "POST", "/v1/links", `{"url":"https://a.example/","alias":"app"}`).wantStatus(201)
		send(t, n.s, "POST", "/rest/v3/short-urls/app/redirect-rules", `{"redirectRules":[`+rule+`]}`).wantStatus(200).wantText(`"priority":1,`)
	})
}
