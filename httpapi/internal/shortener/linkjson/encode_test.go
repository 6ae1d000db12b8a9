package linkjson

import (
	"bytes"
	"net/http/httptest"
	"testing"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/site"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The fast path must write the same line as the encoder.
func TestAppendLink(t *testing.T) {
	type testCase struct {
		host string
		link *pb.Link
	}
	cases := map[string]testCase{
		"plain":            {"a.example", &pb.Link{Url: "https://b.example/?q=1&r=<2>#%20'", CreatedAt: 1_700_000_000_123}},
		"alias":            {"a.example:8080", &pb.Link{Url: "https://b.example/", Alias: true}},
		"redirect":         {"a.example", &pb.Link{Url: "https://b.example/", Redirect: 308}},
		"not ASCII":        {"a.example", &pb.Link{Url: "https://b.example/ü\u2028"}},
		"escapes":          {"a.example", &pb.Link{Url: `https://b.example/"\` + "\x7f\x01"}},
		"host with quotes": {`a"b\c`, &pb.Link{Url: "https://b.example/"}},
	}
	for field, link := range check.EachField[pb.Link]() {
		cases["only "+field] = testCase{"a.example", link}
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			own, err := site.New(noDomains{}, site.Config{})
			if err != nil {
				t.Fatal(err)
			}
			r := httptest.NewRequest("POST", "/v1/links", nil)
			r.Host = c.host
			var got, want bytes.Buffer
			if err := Append(own, &got, r, "aB3-_9", c.link); err != nil {
				t.Fatal(err)
			}
			if err := strictjson.Encode(&want, New(own, r, "aB3-_9", c.link)); err != nil {
				t.Fatal(err)
			}
			if got.String() != want.String() {
				t.Errorf("got  %swant %s", &got, &want)
			}
		})
	}
}

type noDomains struct{}

func (noDomains) DomainSet() *fsm.DomainSet { return nil }
