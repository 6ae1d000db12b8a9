package main

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// A yes covers the links that were counted, not those that are created later.
func TestLinksDeleteAsks(t *testing.T) {
	url := api(t, map[string]http.HandlerFunc{"POST /v1/links/bulk/delete": func(w http.ResponseWriter, r *http.Request) {
		switch body, _ := io.ReadAll(r.Body); string(body) {
		case `{"all":true,"dry_run":true}`:
			answers(200, `{"count":2,"newest":"2026-01-02T03:04:05.006Z","next_cursor":"YQ"}`)(w, r)
		case `{"all":true,"dry_run":true,"cursor":"YQ"}`:
			answers(200, `{"count":1,"newest":"2025-01-01T00:00:00.000Z"}`)(w, r)
		case `{"created_before":"2026-01-02T03:04:05.007Z"}`:
			answers(200, `{"count":3}`)(w, r)
		default:
			t.Errorf("sent %s", body)
		}
	}})
	for typed, want := range map[string]string{"y\n": "deleted 3 links", "\n": "nothing was deleted", "\x04": "nothing was deleted"} {
		s := newScreen(t, 100)
		s.master.WriteString(typed)
		run(t.Context(), []string{"links", "delete", "--all", "--addr", url}, s.tty, s.tty, s.tty)
		if text := s.close(); !strings.Contains(text, "would delete 3 links") || !strings.Contains(text, want) {
			t.Errorf("%q: %q", typed, text)
		}
	}
}

func TestProgressDoesNotOverwriteAQuestion(t *testing.T) {
	s := newScreen(t, 100)
	bar := newProgress(s.tty, -1)
	bar.at(1, "counting")
	bar.clear()
	s.tty.WriteString("[y/N] ")
	time.Sleep(300 * time.Millisecond) // by default, the library redraws every 100 ms
	if text := s.close(); !strings.Contains(text, "counting") || !strings.HasSuffix(text, "[y/N] ") {
		t.Errorf("%q", text)
	}
}
