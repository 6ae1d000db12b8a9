package linkfile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var today = time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)

// describe returns every field of each link or its fault, and then the notes.
func describe(text string, o Options) string {
	o.Now = today
	f, rows, err := readRows(strings.NewReader(text), o)
	var out strings.Builder
	for _, row := range rows {
		if row.Fault != nil {
			fmt.Fprintf(&out, "%d refused: %v\n", row.Line, row.Fault)
		} else {
			fmt.Fprintf(&out, "%d %s", row.Line, jsonLine(row.Link))
		}
	}
	if err != nil {
		return fmt.Sprintf("%serror: %v\n", &out, err)
	}
	for _, note := range f.Notes() {
		fmt.Fprintln(&out, "note:", note)
	}
	return out.String()
}

// testdata has invented links in the format of each product. Sink, golink, Chhoto URL and the sheet are not in products.
// KGS_UPDATE=1 saves the results.
func TestSamples(t *testing.T) {
	mapped := map[string]map[string]string{
		"sink.json": {"apple": "ios_url", "google": "android_url"},
		"sheet.csv": {"Kürzel": "code", "Gültig bis": "expires_at", "Klicks": "total_visits"},
	}
	paths, _ := filepath.Glob("testdata/*")
	var got strings.Builder
	for _, path := range paths {
		name := filepath.Base(path)
		if name == "samples.want" {
			continue
		}
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		o := Options{KeepCodes: true, KeepDomains: true, KeepHistory: true}
		fmt.Fprintf(&got, "== %s\n%s", name, describe(string(text), o))
		if o.Map = mapped[name]; o.Map != nil {
			fmt.Fprintf(&got, "== %s, mapped\n%s", name, describe(string(text), o))
		}
	}
	const wantPath = "testdata/samples.want"
	if os.Getenv("KGS_UPDATE") != "" {
		os.WriteFile(wantPath, []byte(got.String()), 0o644)
	}
	want, _ := os.ReadFile(wantPath)
	gotLines, wantLines := strings.Split(got.String(), "\n"), strings.Split(string(want), "\n")
	for i, line := range gotLines {
		if i >= len(wantLines) || line != wantLines[i] {
			t.Fatalf("%s:%d: got %s, want i < %d and line = %s",
				wantPath, i+1, line, len(wantLines), wantLines[i])
		}
	}
}
