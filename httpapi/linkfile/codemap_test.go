package linkfile

import (
	"fmt"
	"strings"
	"testing"
)

func TestObjectOfCodes(t *testing.T) {
	urls := strings.NewReplacer("@a", `"https://a.test/"`, "@b", `"https://b.test/"`)
	const a, b = "https://a.test/ a|||0\n", "https://b.test/ b|||0\n"
	for file, want := range map[string]string{
		`{"a":@a}`:                            a,
		`{"/a":@a, "/b/":@b}`:                 a + b,
		`{"a":@a,"gone":null,"b":@b}`:         a + "! the row has no URL\n" + b,
		`{"a":@a,"b":@b,"c":@a,"link":@b}`:    a + b + "https://a.test/ c|||0\nhttps://b.test/ link|||0\n",
		`{"$schema":@a,"go":{"a":@a,"b":@b}}`: a + b,
		`{"logo":@a,"b":@b}`:                  "https://a.test/ logo|||0\n" + b,
		`{"links":{"a":@a,"b":@b}}`:           a + b,

		`{"a":{"url":@a,"code":301},"b":@b}`:                      a + b,
		`{"a":{"url":@a,"tags":[{"name":"x"}]},"b":{"url":@b}}`:   "https://a.test/ a||x|0\n" + b,
		`{"17":{"url":@a,"slug":"a"},"18":{"url":@b,"slug":"b"}}`: a + b,

		// These are single links, or pages of results.
		`{"url":@a,"slug":"a","image":@b,"favicon":@b,"qr":@b}`:         a,
		`{"next":@b,"previous":@b,"results":[{"url":@a,"slug":"a"}]}`:   a,
		`{"x":{"y":[{"url":@a,"slug":"a"}]},"z":{"next":@b,"last":@b}}`: a,
		`{"data":{"url":@a,"slug":"a"},"meta":{"next":@b,"last":@b}}`:   a,
		`{"data":{"url":@a,"slug":"a"},"meta":{"self":@b}}`:             a,
		`{"data":[],"links":{"first":@a,"last":@b}}`:                    "",
	} {
		if got := readAll(t, urls.Replace(file), Options{KeepCodes: true}); got != want {
			t.Errorf("%s: got %q, want %q", file, got, want)
		}
	}

	for file, want := range map[string]string{
		`{"x":{"a":@a,"b":@b},"y":{"c":@a,"d":@b}}`:        "several objects of short codes and URLs (x, y)",
		`{"x":{"a":@a,"b":@b},"y":{"a":@a,"b":@b}}`:        "if each is one link, use --map a=url or --map b=url",
		`{"go":{"x":{"a":@a,"b":@b},"y":{"c":@a,"a":@b}}}`: "if each is one link, use --map a=url",
		`[{"a":@a,"b":@a,"c":@a,"d":@a,"e":@a,"f":@a}]`:    "remove all that is around it",
		`{"old":@a,"new":@b} {"old":@a,"new":@b}`:          "--map old=url or --map new=url",
		`{"a":{"to":@a},"b":{"to":@b}}`:                    "--map to=url",
		"// Our links\n{\n\"a\": @a\n}":                    "line 2: the JSON starts here",
		`{"deleted":{"a":@a,"b":@b}}`:                      "may be disabled",
	} {
		if got := readAll(t, urls.Replace(file), Options{}); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", file, got, want)
		}
	}
}

// The limit on the members of a link does not apply, and each row has its own line.
func TestLargeObjectOfCodes(t *testing.T) {
	var members []string
	for i := range maxMembers + 1 {
		members = append(members, fmt.Sprintf(`"c%d": "https://a.test/%[1]d"`, i))
	}
	file := "{\n" + strings.Join(members, ",\n") + "\n}\n"

	o := Options{KeepCodes: true}
	f, rows, err := readRows(strings.NewReader(file), o)
	if err != nil || len(rows) != len(members) {
		t.Fatalf("got %d rows, %v; want %d", len(rows), err, len(members))
	}
	if got, want := show(rows[1000]), "1002 https://a.test/1000 c1000|||0"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	checkRejected(t, f, rows[:3], o)
}
