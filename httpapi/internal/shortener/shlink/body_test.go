package shlink

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

func TestTimes(t *testing.T) {
	for text, want := range map[string]string{
		"2026-01-02":                "2026-01-02T00:00:00+00:00",
		"2026-01-02T03:04:05.678":   "2026-01-02T03:04:05+00:00", // Dart, local time
		"2026-01-02T03:04:05.678Z":  "2026-01-02T03:04:05+00:00",
		"2026-01-02T03:04:05+01:00": "2026-01-02T02:04:05+00:00",
		"2026-01-02T03:04:05+0100":  "2026-01-02T02:04:05+00:00", // PHP's DATE_ISO8601
		"2026-01-02T03:04:05 01:00": "2026-01-02T02:04:05+00:00", // + in a query
		"2026-01-02 03:04:05":       "2026-01-02T03:04:05+00:00",
		"2026-01-02T03:04":          "2026-01-02T03:04:00+00:00",
		"":                          "1970-01-01T00:00:00+00:00", // none
		"01/02/2026":                "", "2026-13-01": "", "tomorrow": "", "0001-01-01": "",
	} {
		ms, err := parseTime("validSince", &text)
		if (err != nil) != (want == "") || err == nil && formatTime(*ms) != want {
			t.Errorf("%q: %v, %v, want %q", text, ms, err, want)
		}
	}
}

func TestBodiesAreCounted(t *testing.T) {
	form := func(tags int) (body string) {
		for i := range tags {
			body += fmt.Sprintf("&tags[%d]=t%d", i, i)
		}
		return "title=x" + body
	}
	r := httptest.NewRequest("POST", "/rest/v3/short-urls", nil)
	r.Header.Set("Content-Type", request.FormType)
	for body, want := range map[string]string{
		form(11):                   "[t0 t1 t2 t3 t4 t5 t6 t7 t8 t9 t10] <nil>",
		"tags[]=&other[]=a":        "[] <nil>",
		form(maxParameters):        "[] invalid_request: there are 201 parameters: at most 200",
		`{"tags":{"0":"a","5":7}}`: "[a 7] <nil>",
		`{"tags":[""` + strings.Repeat(`,""`, maxValues) + `]}`: "[] invalid_request: the JSON has 2002 values: at most 2000",
	} {
		var f shortURLFields
		err := decodeBody([]byte(body), r, strictjson.NullIsAbsent, f.editable()...)
		if got := fmt.Sprint(strictjson.Value(f.Tags), " ", err); got != want {
			t.Errorf("%.40s: %s, want %s", body, got, want)
		}
	}
}

func TestLongTitle(t *testing.T) {
	for _, letter := range []string{"a", "€", "😀"} {
		if got := titleOf(strings.Repeat(letter, 5000)); got != strings.Repeat(letter, linkjson.MaxTitle) {
			t.Errorf("%s: got %q, want %q", letter, got, strings.Repeat(letter, linkjson.MaxTitle))
		}
	}
}
