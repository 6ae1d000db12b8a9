package linkfile

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// show is an entry as a line of text.
func show(e Row) string {
	if e.Fault != nil {
		return fmt.Sprintf("%d ! %v", e.Line, e.Fault)
	}
	text := fmt.Sprintf("%d %s", e.Line, e.Link.URL)
	if l := e.Link; l.Alias != "" || l.Title != "" || l.Tags != nil || l.Redirect != 0 {
		text += fmt.Sprintf(" %s|%s|%s|%d", l.Alias, l.Title, strings.Join(l.Tags, ","), l.Redirect)
	}
	return text
}

func TestEntries(t *testing.T) {
	long := "http://" + strings.Repeat("x", MaxLine-6)
	for name, tt := range map[string]struct {
		file string
		want []string // the start of each
	}{
		"URLs":         {"http://a/\n\n  https://b/?x=1,url \r\nhttp://c/", []string{"1 http://a/", "3 https://b/?x=1,url", "4 http://c/"}},
		"URL first":    {"http://a/?x,url\nurl", []string{"1 http://a/?x,url", "2 url"}},
		"mark":         {"\ufeffhttp://a/\n", []string{"1 http://a/"}},
		"long line":    {"http://a/\n" + long + "\nhttp://b/", []string{"1 http://a/", "2 ! the line has more", "3 http://b/"}},
		"long first":   {long + "\nhttp://b/", []string{"1 ! the line has more", "2 http://b/"}},
		"longest line": {long[:MaxLine] + "\r\nhttp://b/", []string{"1 http://xxx", "2 http://b/"}},
		"JSON": {
			`{"url":"http://a/"}` + "\n\n" + ` {"url":"http://b/","alias":"bee","title":"B","tags":["x","y"],"redirect":301}` + "\r\n",
			[]string{"1 http://a/", "3 http://b/ bee|B|x,y|301"},
		},
		"JSON faults": {
			`{"url":"http://a/","ttl":"1h"}` + "\n{\n" + `{"url":"http://a/"}{}` + "\n" + `{"url":[1]}` + "\n" + `{"url":"http://b/","alias":3}` + "\nhttp://c/",
			[]string{`1 ! "ttl" may be when the link ends`, "2 ! not a JSON link", "3 ! not a JSON link", "4 ! the row has no URL", "5 http://b/ 3|", "6 ! not a JSON link"},
		},
		"JSON of an export": {
			`{"key":"aB3xZ9","short_url":"http://s/aB3xZ9","url":"http://a/","created_at":"2026-01-01T00:00:00Z","redirect":302,"alias":false}` + "\n" +
				`{"key":"bee","url":"http://b/","alias":true,"updated_at":null}` + "\n" + `{"key":"bee","url":"http://b/","alias":"other"}`,
			[]string{"1 http://a/ aB3xZ9||", "2 http://b/ bee||", `3 ! "alias" may be a short code`},
		},
		"CSV": {
			"Title, URL ,tags,redirect,alias\n\"A, \"\"x\"\"\nand y\",http://a/,s; t;;,308,\n\n,http://b/,,,bee\n",
			[]string{"2 http://a/ |A, \"x\" and y|s,t|308", "5 http://b/ bee||"},
		},
		"CSV after blank lines": {"\n\nurl\nhttp://a/\n", []string{"4 http://a/"}},
		"CSV faults": {
			"url,redirect\nhttp://a/,301,x\nhttp://b/,x\n\nhttp://c/,\nhttp://e/,301\nhttp://f",
			[]string{"2 ! 3 cells, but the header has 2", `3 ! redirect "x"`, "5 http://c/", "6 http://e/ ||", "7 ! the file is cut off here"},
		},
	} {
		for _, reader := range []func(io.Reader) io.Reader{func(r io.Reader) io.Reader { return r }, iotest.OneByteReader} {
			t.Run(name, func(t *testing.T) {
				file, err := Open(reader(strings.NewReader(tt.file)), Options{})
				if err != nil {
					t.Fatal(err)
				}
				var got []string
				for {
					e, err := file.Next()
					if err == io.EOF {
						break
					}
					if err != nil {
						t.Fatal(err)
					}
					got = append(got, show(e))
				}
				if len(got) != len(tt.want) {
					t.Fatalf("got %q, want %q", got, tt.want)
				}
				for i := range got {
					if !strings.HasPrefix(got[i], tt.want[i]) {
						t.Errorf("got %q, want %q", got[i], tt.want[i])
					}
				}
			})
		}
	}
}

func TestFileFaults(t *testing.T) {
	for file, want := range map[string]string{
		"url,alias,url\n": `duplicate column "url"`,
		"":                "the file is empty", "\n  \n": "the file is empty",
	} {
		if _, err := Open(strings.NewReader(file), Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", file, err, want)
		}
	}
	broken := errors.New("broken")
	for _, start := range []string{"", "http://a/\n", "url\n", "{}\n"} {
		file, err := Open(io.MultiReader(strings.NewReader(start), iotest.ErrReader(broken)), Options{})
		for range 2 {
			if err == nil {
				_, err = file.Next()
			}
		}
		if !errors.Is(err, broken) {
			t.Errorf("after %q: got %v, want %v", start, err, broken)
		}
	}
}
