package httpapi

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// No route passes a long input on to the node, or repeats it in its response. The inputs are the parameters and the
// members that the document names, and the headers that the server reads.
func TestLongInputsStopEarly(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		long := strings.Repeat("a", 2*request.MaxValue)
		list := strings.Split(long, "")
		listed := fmt.Sprint(list) // only returns and exclusions take so many
		node := nodeWith(t, linksByKey{"go-doc": {Url: "https://a.example/"}})
		s := serverWith(t, Config{Service: node})
		for i, o := range operations(t) {
			if strings.HasSuffix(o.path, "/watch") || testing.Short() && i%10 != 0 {
				continue
			}
			try := func(what, target, body, header string) {
				r := httptest.NewRequest(o.method, target, strings.NewReader(body))
				r.Header.Set("Content-Type", o.contentType)
				r.Header.Set(header, long)
				if header == "Host" {
					r.Host = long
				}
				w := sendRequest(t, s, r)
				seen := fmt.Sprint(node.asked(), w.Header(), w.Body)
				takesLists := o.path == "/v1/keys/return" || o.path == "/v1/keys/exclude"
				if w.Code == 500 || strings.Contains(seen, long) || strings.Contains(seen, listed) && !takesLists {
					t.Errorf("%s %s with a long %s: got the status %d and %.200s, want no 500 and no trace of the input", o.method, o.path, what, w.Code, seen)
				}
			}
			for _, p := range o.Parameters {
				switch name := p.Value.Name; p.Value.In {
				case "path":
					try(name, strings.Replace(o.path, "{"+name+"}", long, 1), o.body, "X-None")
				case "query":
					try(name, o.target+"?"+name+"="+long, o.body, "X-None")
				case "header":
					try(name, o.target, o.body, name)
				}
			}
			for _, name := range []string{"Host", "Forwarded", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Request-Id"} {
				try(name, o.target, o.body, name)
			}
			var example map[string]any
			if o.contentType != "application/json" || json.Unmarshal([]byte(o.body), &example) != nil {
				continue
			}
			for name := range o.RequestBody.Value.Content[o.contentType].Schema.Value.Properties {
				for _, value := range []any{long, []string{long}, list} {
					members := maps.Clone(example)
					members[name] = value
					body, _ := json.Marshal(members)
					try(name, o.target, string(body), "X-None")
				}
			}
		}
	})
}
