package httpapi

import (
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"
	"unsafe"
	"weak"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// What a node remembers of a header must not keep the whole header in memory, because clients can send 32 KiB
// with each request.
func TestLongHeadersAreNotKept(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, newNode(t))
		rate := limits.NewRate(1, time.Second)
		visit := func(agent, referrer string) {
			s.visits.Count("abc", http.Header{"User-Agent": {agent}, "Referer": {referrer}}, "", time.Now())
		}
		for _, row := range []struct {
			name, begin string
			remember    func(value string)
		}{
			{"User-Agent of a browser", firefox[12:], func(value string) { visit(value, "") }},
			{"User-Agent of a bot", "curl/8.9.1", func(value string) { visit(value, "") }},
			{"Referer", "https://news.example/", func(value string) { visit(firefox[12:], value) }},
			{"Authorization", "Id345678", func(value string) { rate.Take(limits.Client{Token: value[:8]}, time.Now()) }},
		} {
			kept := func() weak.Pointer[byte] {
				value := row.begin + strings.Repeat("x", 30_000)
				row.remember(value)
				return weak.Make(unsafe.StringData(value))
			}()
			runtime.GC()
			if kept.Value() != nil {
				t.Errorf("%s: all of it is kept", row.name)
			}
		}
		runtime.KeepAlive(s)
		runtime.KeepAlive(rate)
	})
}
