package linkfile

import (
	"bytes"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/internal/rowfile"
)

// readRows reads a whole file. It returns the first error of Open or Next, unless that error only says that no rows
// are left.
func readRows(file io.Reader, o Options) (r *File, entries []Row, err error) {
	r, err = Open(file, o)
	for err == nil {
		var e Row
		if e, err = r.Next(); err == nil {
			entries = append(entries, e)
		}
	}
	if err == io.EOF || err == ErrNoLinks {
		err = nil
	}
	return r, entries, err
}

// unblank is text without what separates lines and may be around them.
func unblank(text string) string {
	return strings.NewReplacer(" ", "", "\t", "", "\r", "", "\n", "").Replace(text)
}

// Every row of a file that is to be imported becomes one Row, or says why not,
// under its line, and keeps its text; a file of rejected rows gives the same rows.
func FuzzImport(f *testing.F) {
	for _, seed := range []string{
		"", "\n \r\n", "http://a/\n\n https://b/?x=1,url \r\nhttp://c/\xff", "\ufeffurl\nhttp://a/\n", "\ufeffhttp://a/", "\xff\xfeu\x00",
		`{"url":"http://a/"}` + "\n\n" + ` {"url":"http://b/","alias":"bee","title":"B","tags":["x","y"],"redirect":301}` + "\r\n{\nx",
		`{"key":"aB3xZ9","short_url":"s","url":"http://a/","created_at":"2026","redirect":302,"alias":false}` + "\n" + `{"url":"\ud800","alias":3}{}`,
		"Title, URL ,tags,redirect,alias\n\"A, \"\"x\"\"\nand y\",http://a/,s; t;;,308,\n\n,http://b/,,x,bee\nshort\n\"open",
		"url,colour\n", "url,url\n", "url\r\n\"a\"b\r\n\xff\n", "http://a/,url\nurl\n", "\"url\nx\"",
		`{"reason":"x","url":"http://a/"}` + "\n" + `{"reason":"y"}` + "\nhttp://b/\n", `{"reason":"cut"`, "reason,url\n\"r, r\",http://a/\nr,\"b\n",
		`{"links":[{"long_url":"http://a/","link":"https://bit.ly/x","tags":["t"],"references":{"g":"u"}}],"pagination":{"next":""}}`,
		`{"shortUrls":{"data":[{"shortCode":"c","longUrl":"http://a/","meta":{"validSince":null,"maxVisits":3}}]}}`,
		`[{"type":"table","data":[{"keyword":"k","url":"http:\/\/a\/","title":null}]},{"data":7}]`, `{"links":{"link_1":{"shorturl":"http://s/k","url":"http://a/"}}}`,
		"keyword;url;title\nk;http://a/;t\n", "\"k\",\"http://a/\",\"t\",\"2020\",\"::1\",\"7\"\n",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, file string) {
		for _, from := range append([]string{""}, Formats...) {
			checkImport(t, file, Options{Format: from, KeepCodes: true})
		}
	})
}

func checkImport(t *testing.T, file string, o Options) {
	r, entries, err := readRows(strings.NewReader(file), o)
	_, again, errAgain := readRows(iotest.OneByteReader(strings.NewReader(file)), o)
	if once, bytewise := showAll(entries), showAll(again); once != bytewise || fmt.Sprint(err) != fmt.Sprint(errAgain) {
		t.Fatalf("as %q, read at once: %v\n%s\nbyte by byte: %v\n%s", o.Format, err, once, errAgain, bytewise)
	}
	last, sources := 1, ""
	for _, e := range entries {
		fields := append([]string{e.Link.URL, e.Link.Alias, e.Link.Title}, e.Link.Tags...)
		if e.Line < last ||
			e.Line > max(strings.Count(file, "\n"), strings.Count(file, "\r"))+1 ||
			e.Fault == nil && slices.ContainsFunc(fields, func(s string) bool {
				return !utf8.ValidString(s)
			}) {
			t.Fatalf("as %q, after line %d: %+v", o.Format, last, e)
		}
		if e.Fault == rowfile.ErrLongLine {
			return
		}
		last = e.Line
		sources += string(e.Source)
	}
	if err != nil {
		return
	}
	rejected := true
	switch r := r.source.(type) {
	case *document:
		sources = ""
	case *layout:
		// A quote that opens a cell may be closed by one in another row.
		rejected = rejected && !slices.ContainsFunc(entries, func(e Row) bool {
			return e.Fault != nil && bytes.ContainsRune(e.Source, '"')
		})
		if r.rejected || r.Comma == '\t' {
			sources = ""
		}
	}
	if strings.Contains(file, reasonColumn) ||
		!utf8.ValidString(file) ||
		strings.Contains(file, "\x00") ||
		!strings.Contains(file, "\n") && strings.Contains(file, "\r") {
		sources = ""
	}
	if sources != "" && !strings.HasSuffix(unblank(file), unblank(sources)) {
		t.Fatalf("as %q, %q is not the end of the file", o.Format, sources)
	}
	if rejected && len(entries) > 0 {
		checkRejected(t, r, entries, o)
	}
}

func checkRejected(t *testing.T, r *File, entries []Row, o Options) {
	file := r.Header()
	for _, e := range entries {
		reason := "a \"reason\", and more"
		if e.Fault != nil {
			reason = "line 1: " + e.Fault.Error()
		}
		file = append(file, r.Reject(e, reason)...)
	}
	if _, isLines := r.source.(jsonLines); isLines {
		o.Format = "jsonl"
	}
	_, again, err := readRows(bytes.NewReader(file), o)
	if err != nil || len(again) != len(entries) {
		t.Fatalf("%d entries, of what was rejected %d, %v:\n%s", len(entries), len(again), err, file)
	}
	for i, e := range again {
		if (e.Fault == nil) != (entries[i].Fault == nil) ||
			e.Fault == nil && !reflect.DeepEqual(e.Link, entries[i].Link) {
			t.Fatalf("%+v became %+v:\n%s", entries[i], e, file)
		}
	}
}

func showAll(entries []Row) string {
	var text strings.Builder
	for _, e := range entries {
		fmt.Fprintln(&text, show(e))
	}
	return text.String()
}
