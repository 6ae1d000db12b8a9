package linkfile

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// TestFormats: what other services write, as they write it.
func TestFormats(t *testing.T) {
	for name, tt := range map[string]struct {
		file string
		want []string // as show has them
	}{
		"shlink web client": {
			"createdAt,domain,shortCode,shortUrl,longUrl,title,tags,visits\r\n" +
				"2024-05-01T10:00:00+02:00,s.test,abc12,https://s.test/abc12,https://a.example/,\"One, \"\"two\"\"\",news|mail,7\r\n" +
				"2024-05-01T10:00:00+02:00,s.test,b/c,https://s.test/b/c,https://b.example/,,,0\r\n",
			[]string{`2 https://a.example/ abc12|One, "two"|news,mail|0`, "3 https://b.example/ b/c|||0"},
		},
		"shlink web client of old": {
			"createdAt,shortUrl,longUrl,title,tags,visits\n2021,https://s.test/abc12,https://a.example/,,\"news,mail\",7\n",
			[]string{"2 https://a.example/ abc12||news,mail|0"},
		},
		"shlink importer": {
			"Long URL;Short code;Domain;Title;Tags\nhttps://a.example/;abc12;;One;news|mail\n",
			[]string{"2 https://a.example/ abc12|One|news,mail|0"},
		},
		"shlink API": {
			`{"shortUrls":{"data":[` + "\n" + `{"shortCode":"abc12","shortUrl":"https://s.test/abc12","longUrl":"https:\/\/a.example\/","dateCreated":"2024","visitsSummary":{"total":2},
				"tags":["news, mail","x"],"meta":{"validSince":null,"validUntil":"2030-01-01T00:00:00+00:00","maxVisits":5},"domain":null,"title":null,"crawlable":false},` + "\n" +
				`{"shortCode":"b","longUrl":"https://b.example/"}],"pagination":{"currentPage":1}}}`,
			[]string{"2 https://a.example/ abc12||news, mail,x|0", "4 https://b.example/ b|||0"},
		},
		"yourls table": {
			"keyword,url,title,timestamp,ip,clicks\n1,https://a.example/,NULL,2024-05-01 12:00:00,127.0.0.1,7\n",
			[]string{"2 https://a.example/ 1|||0"},
		},
		"yourls mysql --batch": {
			"keyword\turl\ttitle\ttimestamp\tip\tclicks\nk\thttps://a.example/\tOne, two\t2024-05-01 12:00:00\t127.0.0.1\t7\n",
			[]string{"2 https://a.example/ k|One, two||0"},
		},
		"yourls plugin": {
			"source,target,hits\r\n/k/,https://a.example/,7\r\n",
			[]string{"2 https://a.example/ k|||0"},
		},
		"yourls API": {
			`{"links":{"link_1":{"shorturl":"https:\/\/s.test\/k","url":"https:\/\/a.example\/","title":"One","timestamp":"2024-05-01 12:00:00","ip":"127.0.0.1","clicks":"7"},
				"link_2":{"shorturl":"https:\/\/s.test\/l","url":"https:\/\/b.example\/","title":"","clicks":"0"}},"stats":{"total_links":"2","total_clicks":"7"},"statusCode":200}`,
			[]string{"1 https://a.example/ k|One||0", "2 https://b.example/ l|||0"},
		},
		"yourls phpMyAdmin JSON": {
			"[\n{\"type\":\"header\",\"version\":\"5.2.1\"},\n{\"type\":\"database\",\"name\":\"yourls\"},\n" +
				"{\"type\":\"table\",\"name\":\"yourls_options\",\"data\":[{\"option_id\":\"1\",\"option_name\":\"v\"}]},\n" +
				"{\"type\":\"table\",\"name\":\"yourls_url\",\"data\":\n[\n{\"keyword\":\"k\",\"url\":\"https:\\/\\/a.example\\/\",\"title\":null,\"clicks\":\"7\"}\n]\n}\n]\n",
			[]string{"7 https://a.example/ k|||0"},
		},
		"bitly API": {
			`{"links":[{"created_at":"2024-05-01T12:00:00+0000","id":"bit.ly/3abC","link":"https://bit.ly/3abC","custom_bitlinks":["https://bit.ly/sale"],"long_url":"https://a.example/",
				"title":"One","archived":false,"tags":["news","mail"],"deeplinks":[],"references":{"group":"https://api-ssl.bitly.com/v4/groups/B"}}],"pagination":{"next":"","size":50}}
			{"links":[{"link":"https://bit.ly/4x","custom_bitlinks":[],"long_url":"https://b.example/","tags":[]}]}`,
			[]string{"1 https://a.example/ sale|One|news,mail|0", "3 https://b.example/ 4x|||0"},
		},
		"bitly links alone": {
			`[{"link":"http://bit.ly/4x","long_url":"https://b.example/"}]`, []string{"1 https://b.example/ 4x|||0"},
		},
		"bitly CSV": {
			"Bitlink,Long URL,Title,Tags,Created\nbit.ly/3abC,https://a.example/,One,\"news, mail\",2024-05-01\nhttps://bit.ly/,https://b.example/,,,\n",
			[]string{"2 https://a.example/ 3abC|One|news,mail|0", "3 ! " + errRoot.Error()},
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, o := range []Options{{KeepCodes: true}, {KeepCodes: true, Format: strings.Fields(name)[0]}} {
				_, rows, err := readRows(strings.NewReader("\ufeff"+tt.file), o)
				got := strings.Split(strings.TrimSuffix(showAll(rows), "\n"), "\n")
				if err != nil || !reflect.DeepEqual(got, tt.want) {
					t.Errorf("%+v: %v, got %q, want %q", o, err, got, tt.want)
				}
			}
			if _, rows, _ := readRows(strings.NewReader(tt.file), Options{}); rows[0].Link.Alias != "" {
				t.Errorf("without --keep-codes: got %+v, want no Link.Alias", rows[0])
			}
		})
	}
}

func TestLimits(t *testing.T) {
	_, rows, err := readRows(strings.NewReader(`{"longUrl":"http://a/","meta":{"validSince":"2029-01-01T01:00:00+01:00","validUntil":"2030-01-01T00:00:00Z","maxVisits":5},"visitsCount":0}`), Options{Format: "shlink"})
	if err != nil || rows[0].Fault != nil {
		t.Fatal(err, rows)
	}
	l := rows[0].Link
	want := "2029-01-01 00:00:00 +0000 UTC 2030-01-01 00:00:00 +0000 UTC 5"
	if got := fmt.Sprint(l.NotBefore.UTC(), l.ExpiresAt, l.MaxVisits); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestForwarding: links of Shlink forward queries where nothing else is said.
func TestForwarding(t *testing.T) {
	for file, want := range map[string]bool{
		"shortCode,longUrl\na,https://a.example/\n":                                 true,
		`{"shortUrls":{"data":[{"shortCode":"a","longUrl":"https://a.example/"}]}}`: true,
		`{"shortCode":"a","longUrl":"https://a.example/","forwardQuery":true}`:      true,
		`{"shortCode":"a","longUrl":"https://a.example/","forwardQuery":false}`:     false,
		"keyword,url\na,https://a.example/\n":                                       false,
		`{"url":"https://a.example/"}`:                                              false,
		`{"url":"https://a.example/","forward_query":true}`:                         true,
	} {
		_, rows, err := readRows(strings.NewReader(file), Options{})
		if err != nil || rows[0].Fault != nil || rows[0].Link.ForwardQuery != want {
			t.Errorf("%s: got %v, %+v; want Link.ForwardQuery = %v and no errors",
				file, err, rows[0], want)
		}
	}
}

// TestHeadless: phpMyAdmin leaves the column names out.
func TestHeadless(t *testing.T) {
	const file = "\"k\",\"https://a.example/\",\"One\",\"2024-05-01 12:00:00\",\"127.0.0.1\",\"7\"\n\"l\",\"https://b.example/\",NULL,\"\",\"\",\"0\"\n"
	for _, title := range []string{"", "Our links,,,,,\n,,,,,\n", "Links\n"} {
		for _, format := range []string{"", "yourls"} {
			want := "https://a.example/ k|One||0\nhttps://b.example/ l|||0\n"
			if got := readAll(t, title+file, Options{Format: format, KeepCodes: true}); got != want {
				t.Errorf("%q, %q: got %q; want %q", title, format, got, want)
			}
		}
	}
}

// TestHeadlessBatch: so is mysql --batch --skip-column-names, and phpMyAdmin with tabs.
func TestHeadlessBatch(t *testing.T) {
	for file, want := range map[string]string{
		"k\thttps://a.test/\t\"One\" C:\\\\x\t2024-05-01 12:00:00\t127.0.0.1\t7\nl\thttps://b.test/\t\"Two\"\t2024-05-01 12:00:00\t127.0.0.1\t7\n": "https://a.test/ k|\"One\" C:\\x||0\nhttps://b.test/ l|\"Two\"||0\n",
		"\"k\"\t\"https://a.test/\"\t\"One\"\t\"2024-05-01 12:00:00\"\t\"127.0.0.1\"\t\"7\"\n":                                                     "https://a.test/ k|One||0\n",
	} {
		if got := readAll(t, file, Options{KeepCodes: true}); got != want {
			t.Errorf("%q: want %s, got:\n%s", file, want, got)
		}
	}
}

// TestBadQuotes: a quote that is not closed costs its own row only.
func TestBadQuotes(t *testing.T) {
	file := "url,title\nhttp://a/,\"open\nhttp://b/,B\nhttp://c/,\"C, \"\"c\"\"\"\nhttp://d/,\"D\nd\"\nhttp://e/,x\"y\nhttp://f/,\"z\"z\nhttp://g/,\"end"
	_, rows, err := readRows(strings.NewReader(file), Options{})
	want := "2 ! \n3 http://b/ |B||0\n4 http://c/ |C, \"c\"||0\n5 http://d/ |D d||0\n7 http://e/ |x\"y||0\n8 http://f/ |z\"z||0\n9 ! a quote is opened and not closed"
	for i, line := range strings.Split(want, "\n") {
		if i >= len(rows) || !strings.HasPrefix(show(rows[i]), line) {
			t.Errorf("entry %d: want %q", i, line)
		}
	}
	if err != nil || len(rows) != 7 {
		t.Errorf("got %v, want 7 rows and no error\n%s", err, showAll(rows))
	}
}

func TestRefusedFiles(t *testing.T) {
	for _, tt := range []struct{ from, file, want string }{
		{"", "url\ncaf\xe9\n", "line 2 is not valid UTF-8: save the file as UTF-8"},
		{"csv", "address,title\nhttp://a/,A\n", "line 1: the header row is missing: want url"},
		{"shlink", "\nname,title\n", "line 2: the header row is missing: want longUrl and shortCode"},
		{"bitly", "http://a/\n", "line 1: the header row is missing"},
		{"jsonl", "http://a/\n", "line 1: this is not JSON"},
		{"bitly", "{\"links\":[{\"long_url\":\"http://a/\"},\n{\"long_url\":", "line 2: invalid JSON: unexpected EOF"},
		{"bitly", "[\n{\"long_url\":\"http://a/\"} x", "line 2: invalid JSON: invalid character 'x'"},
	} {
		if _, _, err := readRows(strings.NewReader(tt.file), Options{Format: tt.from}); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%q as %q: got %v, want an error with %q", tt.file, tt.from, err, tt.want)
		}
	}
}

// TestProducts: the exports that are detected without a name of their own, with the short codes
// and whatever else says where the links go.
func TestProducts(t *testing.T) {
	const want = "https://a.test/ sale|One|news,mail|0\n"
	for name, file := range map[string]string{
		"bitly, all links":  "Link,Custom Link,Date created,Title,Destination URL,Engagements,Status,Tags\nhttps://bit.ly/3ab,https://go.test/sale,2026-01-01,One,https://a.test/,5,active,\"news, mail\"\n",
		"bitly, selected":   "Bitlink,Custom Bitlink,Long URL,Title,Clicks,Status,Tags\nbit.ly/3ab,go.test/sale,https://a.test/,One,1,active,\"news,mail\"\n",
		"bitly, no custom":  "Title,Link,Custom Link,Destination URL,Tags\nOne,bit.ly/sale,,https://a.test/,\"news,mail\"\n",
		"dub":               "Short link,Destination URL,Title,Clicks,Created at,Tags\nhttps://dub.sh/sale,https://a.test/,One,12,2026-01-01T00:00:00.000Z,\"news, mail\"\n",
		"dub API":           `[{"id":"l_1","domain":"dub.sh","key":"sale","url":"https://a.test/","archived":false,"expiresAt":null,"password":null,"title":"One","tags":[{"id":"t1","name":"news"},{"id":"t2","name":"mail"}],"shortLink":"https://dub.sh/sale","clicks":3}]`,
		"kutt table":        "id,address,description,banned,created_at,password,expire_in,target,visit_count,tags\n1,sale,One,f,2026-01-01 09:12:44+00,,2027-06-30 12:00:00+00,https://a.test/,3,\"news,mail\"\n",
		"kutt API":          `{"limit":10,"skip":0,"total":1,"data":[{"address":"sale","banned":false,"id":"0b","link":"https://kutt.test/sale","password":false,"target":"https://a.test/","description":"One","tags":["news","mail"]}]}`,
		"rebrandly":         "id,createdAt,title,tags,shortUrl,domain,slashtag,destination\n1,2026-01-01,One,news;mail,go.test/sale,go.test,sale,https://a.test/\n",
		"rebrandly API":     `[{"id":"f2","title":"One","slashtag":"sale","destination":"https://a.test/","shortUrl":"go.test/sale","domain":{"id":"8f","fullName":"go.test"},"clicks":42,"tags":[{"id":"1","name":"news"},{"id":"2","name":"mail"}]}]`,
		"short.io":          "ID,Short URL,Path,Original URL,Title,Tags,Clicks\n1,https://go.test/sale,sale,https://a.test/,One,\"news,mail\",3\n",
		"short.io API":      `{"count":1,"links":[{"idString":"lnk_1","originalURL":"https://a.test/","path":"sale","shortURL":"https://go.test/sale","secureShortURL":"https://go.test/sale","title":"One","tags":["news","mail"]}]}`,
		"tiny.cc":           "\"Long Url\";\"Short Url\";\"Note\";\"Tags\"\n\"https://a.test/\";\"https://tiny.cc/sale\";\"One\";\"news,mail\"\n",
		"tinyurl API":       `{"data":[{"domain":"tinyurl.com","alias":"sale","title":"One","tags":["news","mail"],"tiny_url":"https://tinyurl.com/sale","url":"https://a.test/"}],"code":0,"errors":[]}`,
		"polr":              "id,short_url,long_url,clicks,secret_key,is_disabled,is_custom,title,tags\n1,sale,https://a.test/,3,,0,1,One,\"news,mail\"\n",
		"yourls, backslash": "\"keyword\",\"url\",\"title\",\"tags\"\n\"sale\",\"https://a.test/\",\"One\",\"news,mail\"\n\"x\\\"y\",\"\",\"The \\\"best\\\" page\",\"\"\n",
	} {
		if got := readAll(t, file, Options{KeepCodes: true}); strings.TrimSuffix(got, "! the row has no URL\n") != want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
		}
		if _, rows, _ := readRows(strings.NewReader(file), Options{}); rows[0].Link.Alias != "" || rows[0].Link.ForwardQuery {
			t.Errorf("%s, without codes: got %+v; want no Link.Alias and Link.ForwardQuery = false",
				name, rows[0])
		}
	}
	for file, want := range map[string]string{
		`{"links":[{"originalURL":"https://a.test/","path":"k","shortURL":"https://go.test/k","hasPassword":true}]}`:                             "! the link has a password that is not in the file; add it as password\n",
		`{"links":[{"originalURL":"https://a.test/","path":"k","shortURL":"https://go.test/k","hasPassword":false,"clicksLimit":5,"clicks":5}]}`: "! the link is used up: it had 5 of 5 visits\n",
		`{"links":[{"originalURL":"https://a.test/","path":"k","shortURL":"https://go.test/k","clicksLimit":null,"redirectType":"301"}]}`:        "https://a.test/ k|||301\n",
		`[{"address":"x","target":"https://a.test/","password":true}]`:                                                                           "! the link has a password that is not in the file; add it as password\n",
		"keyword\turl\ttitle\nk\thttps://a.test/\t\"One\"\nl\thttps://b.test/\tC:\\\\new\\tx\nm\thttps://c.test/\tNULL\n":                        "https://a.test/ k|\"One\"||0\nhttps://b.test/ l|C:\\new x||0\nhttps://c.test/ m|||0\n",
		"keyword\turl\ttitle\nk\thttps://a.test/\t\"One, two\"\nl\thttps://b.test/\t\"a \"\"b\"\"\"\n":                                           "https://a.test/ k|One, two||0\nhttps://b.test/ l|a \"b\"||0\n",
		"\"k\",\"https://a.test/\",\"The \\\"best\\\" page\",\"2026-05-01 12:00:00\",\"127.0.0.1\",\"7\"\n":                                      "https://a.test/ k|The \"best\" page||0\n",
		"id,original_url,short_code,valid_until,max_visits,title\n1,https://a.test/,k,2027-06-30 12:00:00,,One\n":                                "https://a.test/ k|One||0\n",
	} {
		if got := readAll(t, file, Options{KeepCodes: true}); got != want {
			t.Errorf("%q: want %s, got:\n%s", file, want, got)
		}
	}
}
