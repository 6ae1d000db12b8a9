package linkfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/internal/textfile"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// withValue returns files of two rows, of which the second has a value: as a table, as JSON lines, as a list, and nested.
func withValue(name, value string) []string {
	raw := value
	if !json.Valid([]byte(raw)) {
		raw = fmt.Sprintf("%q", value)
	}
	const first, second = `{"url":"https://a.test/","alias":"a"}`, `{"url":"https://b.test/","alias":"b",`
	member := fmt.Sprintf("%q:%s", name, raw)
	return []string{
		string(slices.Concat(textfile.CSVLine(',', "long url", "alias", name), textfile.CSVLine(',', "https://a.test/", "a", ""), textfile.CSVLine(',', "https://b.test/", "b", value))),
		first + "\n" + second + member + "}",
		`{"links":[` + first + "," + second + member + "}]}",
		`{"destination":"https://a.test/"}{"x":[{"y":{` + member + `}}],"destination":"https://b.test/","alias":"b"}`,
	}
}

func TestValuesThatStopARow(t *testing.T) {
	for _, pair := range [][2]string{
		{"End date", "2027-01-01"}, {"End date", "#N/A"}, {"Ende", "#SAKNAS!"}, {"ttl", "3600"}, {"deleteAfter", "30d"}, {"Gültig bis", "1.1.2027"}, {"expired", "true"}, {"Offer ends", "31-Jan-27"},
		{"Enddatum", "1.2.2025"}, {"Date de fin", "2025-02-01"}, {"Geldig tot", "2025-02-01"}, {"stop_at", "1700000000"}, {"valid_days", "30"},
		{"publishAt", "2027-01-01T00:00:00Z"}, {"Start", "6/7/2031"}, {"Start date (DD/MM/YYYY)", "12/5/2026"},
		{"status", "archived"}, {"Status", "0"}, {"campaign state", "Disabled"}, {"deleted_at", "2026-01-01"}, {"data", `{"disabled":true}`}, {"Still active?", "no"}, {"Активна", "нет"},
		{"usage_limit", "5"}, {"clicks_left", "0"}, {"oneTime", "true"}, {"MAXSCANS", "1"}, {"views_allowed", "3"}, {"Max. number of clicks", "3"},
		{"passcode", "1234"}, {"PIN", "1234"}, {"protected", "yes"}, {"Zugangscode", "1234"}, {"pin", "0000"},
		{"End date", "31 January"}, {"Ends", "Jan 31st"}, {"End date", "31/01"}, {"Ende", "31.1."}, {"End date", "49340"}, {"Start date", "20350131"},
		{"Sale ends", "2035-01-31"}, {"Exp. date", "2035-01-31"}, {"End date (inclusive)", "2035-01-31"}, {"gueltig_bis", "1.2.2035"}, {"Valable à partir du", "2035-01-31"},
		{"PIN code", "1234"}, {"Max. Besuche", "3"}, {"Usos máximos", "3"}, {"Active?", "❌"},
		{"UTM Name", "spring"}, {"UTM-Quelle", "mail"}, {"utm_creative_format", "video"},
		{"iOSLink", "myapp://open"}, {"expiredUrl", "https://c.test/"}, {"lang_targets", `{"de":"https://c.test/"}`}, {"b", "c.test/x"}, {"extra", `[{"to":"https://c.test/"}]`},
		{"Source (UTM)", "mail"}, {"Campaign Medium", "print"}, {"Tracking URL", "#REF!"}, {"Parameters", "?utm_source=mail"},
	} {
		for _, file := range withValue(pair[0], pair[1]) {
			o := Options{KeepCodes: true, Now: today}
			_, rows, err := readRows(strings.NewReader(file), o)
			if err != nil && strings.Contains(err.Error(), "contain URLs") {
				continue
			}
			var stopped *StopError
			if err != nil || len(rows) != 2 || rows[0].Fault != nil || !errors.As(rows[1].Fault, &stopped) {
				t.Errorf("%s\ngot %v, want no error and two rows, the second stopped by a column:\n%s", file, err, showAll(rows))
				continue
			}

			// Ignoring visits or dates would revive links, so no message advises it.
			name, field := stopped.Stops[0].Column, stopped.Stops[0].Field
			revives := slices.Contains([]string{"visits", "max_visits", "expires_at", "not_before"}, field)
			check.Equal(t, strings.Contains(stopped.Error(), "--ignore"), !revives)

			o.Ignore = []string{name}
			if got := describe(file, o); strings.Contains(got, "refused") ||
				strings.Contains(got, "error") ||
				!strings.Contains(got, "ignored columns: "+o.Ignore[0]) {
				t.Errorf("%s\nwithout %s:\n%s", file, name, got)
			}
		}
	}
}

func TestHarmlessValues(t *testing.T) {
	for _, pair := range [][2]string{
		{"meta", `[{"name":"color","value":"red"}]`}, {"avg_visit_duration", "7"}, {"bot_clicks", "7"}, {"id", "7"}, {"lifetime_clicks", "7"}, {"Internal notes", "x"}, {"user_id", "u7"}, {"Notes", "expired, see https://c.test/"}, {"Anmerkung", "the same page as in https://c.test/"}, {"unique_clicks", "7"}, {"mobile_clicks", "7"},
		{"Last visit", "2026-11-01"}, {"last_accessed_at", "2026-11-01"}, {"access_count", "4"}, {"Campaign", "spring"}, {"image", "https://c.test/a.png"}, {"qr_code", "https://c.test/qr"},
		{"Promo code", "SAVE"}, {"Keywords", "shoes"}, {"State", "Texas"}, {"Target audience", "students"}, {"Platform", "Facebook"}, {"Date", "2026-11-01"}, {"phone", "4915112345678"},
		{"status", "Active"}, {"published", "true"}, {"published_at", "2026-01-01"}, {"tracking_enabled", "false"}, {"password_enabled", "false"}, {"is_custom", "1"},
		{"ttl", "0"}, {"End date", "never"}, {"deleted_at", "0000-00-00 00:00:00"}, {"limit", "-1"}, {"Country", "all"}, {"device", "NULL"}, {"targeting", `[{"ios":null}]`}, {"variants", "[]"},
		{"Country", "Portugal"}, {"Language", "de"}, {"Mobile", "+15550100"}, {"Date", "2035-02-10"}, {"Variant", "B"}, {"Max CPC", "1.20"}, {"Status", "Done"}, {"Status", "Draft"}, {"Status", "Private"}, {"Device", "tablet"},
		{"Duration", "30"}, {"End time", "10:30"}, {"Start", "Lisbon"}, {"End", "1 Market St"}, {"Start", "20200131"}, {"Deadline", "2035-01-01"}, {"Age limit", "18"}, {"Auth", "OAuth"}, {"Sector", "Private"}, {"UTM zone", "32"}, {"Stack", "ASP.NET/C#"},
		{"old_slug", "b"}, {"final", "https://b.test/"}, {"domain_id", "2"}, {"redirect_mode", "302"},
		{"Status", "Posted"}, {"Status", "✅"}, {"status_code", "301"}, {"Marital status", "single"}, {"Start date", "1/5/2026"}, {"Launch date", "5 January 2026"}, {"End date", "No expiry"},
		{"long_url_hash", "1900000000"}, {"Phone", "2015550123"}, {"seen", "1700000000"}, {"Secretary", "Bo"}, {"Closed deals", "3"}, {"Palabra clave", "zapatos"}, {"cover", "https://c.test/a.png"}, {"site", "go.test"},
	} {
		for _, file := range withValue(pair[0], pair[1]) {
			got := describe(file, Options{KeepCodes: true})
			if strings.Contains(got, "refused") ||
				strings.Contains(got, "error") ||
				strings.Count(got, "ignored columns: ") != 1 {
				t.Errorf("%s\nwant no faults and one list of ignored columns, got:\n%s", file, got)
			}
		}
	}
}

func TestOutcomes(t *testing.T) {
	const a = `{"url":"https://a.test/"`
	codes, admin := Options{KeepCodes: true}, Options{KeepHistory: true}
	mapping := func(pairs ...string) Options {
		o := Options{Map: map[string]string{}}
		for pair := range slices.Chunk(pairs, 2) {
			o.Map[pair[0]] = pair[1]
		}
		return o
	}
	ignoring := func(names ...string) Options { return Options{Ignore: names} }
	for _, c := range []struct {
		file string
		o    Options
		want string
	}{
		// Short codes
		{"key,url,alias\nk,https://a.test/,other\n", Options{}, `refused: "alias" may be a short code`},
		{"key,url,alias\nk,https://a.test/,k\n", Options{}, a + `,"alias":"k"}`},
		{"key,url,alias\nk,https://a.test/,other\n", Options{KeepCodes: true, Map: map[string]string{"alias": "custom_codes"}}, a + `,"alias":"other"}`},
		{a + `,"short_url":"https://s.test/k","alias":false,"clicks":1}`, Options{}, "1 " + a + "}\nnote: " + noteNewKeys.String()},
		{a + `,"short_url":"https://s.test/k","alias":false}`, codes, a + `,"alias":"k"}`},
		{a + `,"alias":true,"note":""}`, Options{}, "1 " + a + "}"},
		{"url,alias,redirect\nhttps://a.test/,FALSE,302\n", Options{}, a + `,"redirect":302}`},
		{"url,alias,redirect\nhttps://a.test/,no,302\n", Options{}, `"alias":"no"`},
		{"short_url,long_url\nreport.pdf,https://a.test/\n", codes, `"alias":"report.pdf"`},
		{"short_url,domain,long_url\ngo.test,go.test,https://a.test/\n", codes, errRoot.Error()},
		{"slug,url\n/,https://a.test/\n", codes, errRoot.Error()},
		{"key,url\n_root,https://a.test/\n", Options{}, errRoot.Error()},
		{"slug,url\n,https://a.test/\n", codes, "in line 2, the link gets a new key"},
		{"id,url\n7,https://a.test/\n", codes, noteNoCodes.String()},
		{"id,url\nx7Kq,https://a.test/\n", codes, "ignored columns: id"},
		{"slug,url,short_url\nnew,https://a.test/,https://s.test/old\n", codes, `refused: "short_url" may be a short code`},
		{"slug,url,short_url\nnew,https://a.test/,https://bit.ly/old\n", codes, "has another short code"},
		{"slug,url,max_visits\nonce,https://a.test/,1\n", codes, errNoVisits.Error()},
		{"bitlink,custom bitlink,long url,max_visits\ns.test/a,s.test/b,https://a.test/,5\n", codes, "could not share its visit limit"},
		{"alias,slug,url\nnew,old,https://a.test/\n", codes, `"slug" may be a short code`},
		{"bitlink,custom bitlink,long url\ns.test/a,go.test/b,https://a.test/\n", Options{KeepCodes: true, KeepDomains: true}, `"domain":"s.test","alias":"a"`},
		{"short_url,long_url\ngo.test/a,https://a.test/\ngo.test,https://a.test/\n", codes, "3 refused: " + errRoot.Error()},
		{"url,host\nhttps://a.test/,Ann\n", Options{KeepDomains: true}, "2 " + a + "}"},
		{"url,host\nhttps://a.test/,go.test\n", Options{KeepDomains: true}, "--map host=domain"},

		// Targets
		{"Long,Website\n13.4,https://a.test/\n", Options{}, `error: line 1: "Long" contains no URLs`},
		{"Landing Page,Source,Tracking URL\nhttps://a.test/,x,https://a.test/?utm_source=x\n", Options{}, `error: line 1: both "Landing Page" and "Tracking URL"`},
		{"Channel URL,Video URL\nhttps://a.test/,https://a.test/v\n", Options{}, "error: line 1: both"},
		{"Destination,Link\nhttps://a.test/,https://a.test/?s=x\n", Options{}, "error: line 1: both"},
		{"Destination,Link\nhttps://a.test/,https://b.test/go/x?to=a\n", Options{}, "error: line 1: both"},
		{"long_url,link\nhttps://a.test/,https://b.test/go?to=a\n", Options{}, `refused: "link" may be another target`},
		{"Post URL,Comment URL\nhttps://a.test/,https://a.test/c/1\n", Options{}, "error: line 1: both"},
		{"Target,QR code\nhttps://a.test/,https://a.test/?s=qr\n", Options{Format: "csv"}, "error: line 1: both"},
		{"keyword,url,Final\nshoes,https://a.test/,https://a.test/?s=x\n", Options{}, `refused: "Final" may be another target: use --map Final=url`},
		{"Channel URL,Video URL\nhttps://b.test/,https://a.test/\n", mapping("Video URL", "url"), "2 " + a + "}\nnote: format csv; ignored columns: Channel URL"},
		{"URL,Tagged\nhttps://a.test/x,https://a.test/x?s=1\n", Options{KeepCodes: true, Map: map[string]string{"Tagged": "url"}}, `x?s=1"}`},
		{"url,UTM Source,utm_medium,utm_term\nhttps://a.test/?q=%2f#top,A & B,&utm_medium=c%20d,n/a\n", Options{}, `"https://a.test/?q=%2f&utm_source=A+%26+B&utm_medium=c+d#top"}`},
		{"url,Campaign Medium,Campaign Source\nhttps://a.test/?utm_medium=email,E-Mail,mail\n", Options{}, `refused: "Campaign Source" may be`},
		{"url,Channel\nhttps://a.test/,mail\n", mapping("Channel", "utm_medium"), `/?utm_medium=mail"}`},
		{"url,utm_campaign\nhttps://a.test/?utm_campaign=big-sale,Big Sale\n", Options{}, `/?utm_campaign=big-sale"}`},
		{"url,utm_source\nhttps://a.test/?utm_source=mail,poster\n", Options{}, `refused: utm_source "poster": the URL has utm_source=mail`},

		// URLs above the header
		{"Links,\nWebsite:,https://b.test/\n,\nNote,URL\nx,https://a.test/\n", Options{}, "note: line 4 is the header row"},
		{"Title,Spring,\nBase URL:,https://b.test/,\nAlias,URL,Tags\nx,https://a.test/,\n", Options{}, "note: line 3 is the header row"},
		{"Owner:;Ann\nWebsite:;https://b.test/\nZiel;Was\nhttps://a.test/;x\n", Options{}, "4 " + a + "}\nnote: the URLs are those of the column \"Ziel\""},
		{"https://b.test/\nNote,URL\nx,https://a.test/\n", Options{}, "error: line 1 could be a row, but the header row is below it, in line 2"},
		{"Owner,Ann\nWebsite,https://b.test/\n,\nTitle,URL\n,https://a.test/\n", Options{}, "error: line 2 could be a row, but the header row is below it, in line 4"},
		{"Owner:,Ann\nWebsite:,https://b.test/\n,\nURL,Title,Who\nhttps://a.test/,A,Bo\n", Options{}, "note: line 4 is the header row"},
		{"Links\nhttps://b.test/\n\nTitle,URL\n,https://a.test/\n", Options{}, "error: line 2 could be a row, but the header row is below it, in line 4"},
		{"Links of https://b.test/\nURL\nhttps://a.test/\n", Options{}, "3 " + a + "}\nnote: line 2 is the header row"},
		{"Was,Ziel,\nx,https://a.test/,\ny,soon,ask Ann\nz,https://b.test/,\n", Options{}, "2 " + a + "}"},
		{"Was,Ziel\n" + strings.Repeat("x,https://a.test/\n", 6) + "Name,Link\nz,https://b.test/\n", Options{}, "error: line 2 could be a row, but the header row is below it, in line 8"},
		{"Was,Ziel\nx,https://a.test/\ny,Link\nz,https://b.test/\n", Options{}, "2 " + a + "}"},
		{"https://a.test/\nLinks\nhttps://b.test/\n", Options{}, "1 " + a + "}"},
		{"mailto:ann@a.test\nhttps://a.test/\n", Options{}, `1 {"url":"mailto:ann@a.test"}`},
		{"b,TBD,B,2020-01-01 00:00:00,::1,0\na,https://a.test/,A,2020-01-01 00:00:00,::1,0\n", Options{}, `1 {"url":"TBD"`},

		// Damage that shows
		{"https://a.test/1\ufeffhttps://a.test/2\n", Options{}, "refused: " + errJoined.Error()},
		{"url\nhttps://a.test/1\ufeffurl\nhttps://a.test/2\n", Options{}, "refused: " + errJoined.Error()},
		{"url,password\nhttps://a.test/,123.457E+09\n", Options{}, errReformatted.Error()},
		{"url,title,tags\nhttps://a.test/,A,x\nurl,tags,title\nhttps://b.test/,x,B\n", Options{}, "error: line 3 is a second header row"},
		{"alias,url\na,https://a.test/a;;\n", Options{}, errPadded.Error()},
		{"alias,url\na,\"https://a.test/a;;\"\n", Options{}, `"https://a.test/a;;"`},
		{"url,title\nhttps://a.test/,\"A\" \n", Options{}, errPadded.Error()},
		{"url,title\nhttps://a.test/,Screen 27\" \n", Options{}, `"Screen 27\""`},
		{"[" + a + "}]\n" + `[{"Ziel":"https://b.test/"}]`, Options{}, "error: line 2: " + errNoColumn.Error()},
		{"alias,url\n1001.0,https://a.test/\n", Options{}, "refused: alias \"1001.0\": " + errReformatted.Error()},
		{"alias,url\n1001.0,https://a.test/\n", mapping("alias", "alias"), `"alias":"1001.0"`},
		{`"https://a.test/";""`, Options{}, "refused: " + errNoHeader.Error()},
		{"alias,url\ndocs,https://a.test/\n2.0,https://a.test/\n", Options{}, `"alias":"2.0"`},
		{"alias,url\n1.0,https://a.test/\n2.0,https://a.test/\n", Options{}, "refused: alias \"2.0\": " + errReformatted.Error()},
		{"url,password\nhttps://a.test/,42.0\n", Options{}, errReformatted.Error()},
		{"key,url,short_url\n1001.0,https://a.test/,https://s.test/1001.0\n", Options{}, `"alias":"1001.0"`},

		// The last day
		{"url,Valid until\nhttps://a.test/,2035-03-31T12:00Z\n", Options{}, `"2035-03-31T12:00:00Z"`},
		{a + `,"validUntil":"2035-01-31"}`, Options{}, `"2035-01-31T00:00:00Z"`},
		{"url,Valid until\nhttps://a.test/,1814356800.0\n", Options{}, `"2027-06-30T12:00:00Z"`},
		{"url,Valid from,Valid until\nhttps://a.test/,31.1.2035,31.1.2035\n", Options{}, `"expires_at":"2035-02-01T00:00:00Z","not_before":"2035-01-31T00:00:00Z"`},
		{"url,Valid until\nhttps://a.test/,2035-01-31 00:00\n", Options{}, `"2035-01-31T00:00:00Z"`},
		{"\"Long\nURL\",\"Expires\nat\"\r\nhttps://a.test/,2031-01-01\r\n", Options{}, "4 " + a + `,"expires_at":"2031-01-02T`},
		{"url,Valid until\nhttps://a.test/,9999-12-31\n", Options{}, `"9999-12-31T00:00:00Z"`},

		// Formulas that have failed
		{"url,password\nhttps://a.test/,#N/A\n", mapping("password", "password"), errFormula.Error()},
		{"url,utm_source\nhttps://a.test/,#BEZUG!\n", Options{}, errFormula.Error()},
		{"url,short_url\nhttps://a.test/,#N/A\n", codes, errFormula.Error()},
		{"url,password,price\nhttps://a.test/,#SALE!,#REF!\n", Options{}, `"password":"#SALE!"`},

		// Passwords
		{"url,password\nhttps://a.test/,N/A\n", Options{}, "2 " + a + "}\nnote: in line 2, the link gets no password"},
		{"url,password\nhttps://a.test/,none\n", mapping("password", "password"), `"password":"none"`},
		{"url,password,has_password\nhttps://a.test/,-,yes\n", Options{}, errLocked.Error()},
		{"url,password\nhttps://a.test/,xxxxxx\n", Options{}, "looks like a hash or a mask"},
		{"url,password\nhttps://a.test/,5f4dcc3b5aa765d61d8327deb882cf99\n", Options{}, "refused: password: it looks like a hash"},
		{"url,password\nhttps://a.test/,pbkdf2_sha256$600000$salt$bm90LWEtcmVhbC1oYXNoLWF0LWFsbA==\n", Options{}, "looks like a hash"},
		{"url,password\nhttps://a.test/,$P$Bsaltsalthashhash\n", Options{}, "looks like a hash"},
		{"url,password\nhttps://a.test/,********\n", Options{}, "looks like a hash or a mask"},
		{"url,password\nhttps://a.test/,5f4dcc3b5aa765d61d8327deb882cf99\n", mapping("password", "password"), `"password":"5f4d`},
		{"url,password\nhttps://a.test/,Tr0ub4dor&3:$x\n", Options{}, `"password":"Tr0`},
		{"url,password_hash\nhttps://a.test/,sha1:abc\n", Options{}, "refused: password_hash: kgs can only verify"},
		{a + `,"password":"no"}`, Options{}, `"password":"no"`},
		{"url,password,secret key\nhttps://a.test/,,x\n", Options{}, `"secret key" may be a password`},

		// Limits and histories
		{a + `,"maxClicks":10,"stats":{"clicks":9}}`, Options{}, `"stats.clicks" may be the visits`},
		{a + `,"maxClicks":10,"scans":9}`, Options{}, `"scans" may be the visits`},
		{`{"originalURL":"https://a.test/","path":"k","clicksLimit":10}`, Options{}, "refused: " + errNoVisits.Error()},
		{"short_code,original_url,max_visits,visits\nk,https://a.test/,1,NULL\n", admin, "refused: " + errNoVisits.Error()},
		{"short_code,original_url,max_visits,visits\nk,https://a.test/,1,0\n", Options{}, `"max_visits":1`},
		{"key,url,alias,max_visits\nk,https://a.test/,true,1\n", admin, "refused: " + errNoVisits.Error()},
		{"alias,url,max_visits,created_at\nk,https://a.test/,1,2026-01-05\n", Options{}, "refused: " + errNoVisits.Error()},
		{"alias,url,max_visits,created_at,visits\nk,https://a.test/,1,2026-01-05,0\n", Options{}, `"max_visits":1`},
		{"alias,url,max_visits\nk,https://a.test/,1\n", admin, `"max_visits":1`},
		{"url,disabled\nhttps://a.test/,✓\n", Options{}, `"paused":true}`},
		{"url,active\nhttps://a.test/,x\n", Options{}, `refused: active "x": ` + errFlag.Error()},
		{"url,active\nhttps://a.test/,0.0\n", Options{}, `"paused":true}`},
		{"url,phase\nhttps://a.test/,on hold\n", mapping("phase", "enabled"), `"paused":true}`},
		{"url,blocked by,Status\nhttps://a.test/,ann,Inactive\nhttps://a.test/,,active\n", Options{}, `"paused":true}` + "\n3 " + a + "}\nnote: format csv; ignored columns: blocked by\n"},
		{"url,status\nhttps://a.test/,paused\n", ignoring("status"), "2 " + a + "}"},
		{"url,created\nhttps://a.test/,2026-01-05 09:00:00 +0000 UTC\n", admin, `"created_at":"2026-01-05T09:00:00Z"`},
		{a + `,"max_visits":10,"visits":9}`, Options{}, a + `,"max_visits":1}`},
		{a + `,"max_visits":10,"visits":9}`, admin, `"max_visits":10,"history":{"visits":9,"total_visits":9}}`},
		{"url,Visit Limit,Clicks\nhttps://a.test/,10,12\n", Options{}, "used up: it had 12 of 10"},
		{"url,Visit Limit,Clicks\nhttps://a.test/,10,12\n", admin, `"history":{"visits":10,"total_visits":12}`},
		{"url,Visit Limit,Times used\nhttps://a.test/,10,3\n", Options{}, `"Times used" may be the visits`},
		{"url,Active From,Visit Limit\nhttps://a.test/,2031-01-01,5\n", Options{}, `"not_before":"2031-01-01T00:00:00Z","max_visits":5}`},
		{"url,created,owner\nhttps://a.test/,2026-01-01,ann\n", Options{}, "2 " + a + "}\nnote: " + noteNoHistory},
		{"url,created,clicks\nhttps://a.test/,1/2/2026,many\n", admin, "or 2027-01-31, or use --ignore created"},
		{"url,clicks\nhttps://a.test/,1.500\n", admin, `2 refused: clicks "1.500": want a number like 1000, or use --ignore clicks`},
		{"url,created,clicks\nhttps://a.test/,1/2/2026,many\n", Options{KeepHistory: true, Ignore: []string{"created", "clicks"}}, "2 " + a + "}"},
		{"url,created\nhttps://a.test/," + today.Add(2*time.Hour).Format(time.DateTime) + "\n", admin, "2 " + a + "}"},
		{`{"1.0":"https://a.test/","2.0":"https://a.test/"}`, Options{KeepCodes: true}, a + `,"alias":"1.0"}`},
		{a + `,"slug":"1001.0","password":"1.200"}`, Options{KeepCodes: true}, `"alias":"1001.0"`},
		{a + `,"slug":"1001.0"}` + "\n" + a + `,"slug":1002.0}`, Options{KeepCodes: true}, `2 refused: slug "1002.0": a spreadsheet`},
		{"// ours\n[\n{\n\"url\":\"https://a.test/\",\n\"expires_at\":null\n}\n]", Options{}, "error: line 2: the JSON starts here"},
		{"url,created\nhttps://a.test/,2027-01-01\n", admin, "want a time in the past"},
		{"url,owner\nhttps://a.test/,ann\n", Options{KeepHistory: true, Owner: "bob"}, `"history":{"owner":"bob"}`},
		{"https://a.test/\n", Options{KeepHistory: true, Owner: "bob"}, `"history":{"owner":"bob"}`},
		{a + `,"rules":[{"if":"ios","url":"x"}]}`, Options{}, "or use --ignore rules"},

		// Options
		{`{"Kurz":"k","Ziel":"https://a.test/"}`, Options{}, "error: line 1: no known column contains the URLs: use --map Ziel=url"},
		{`{"Kurz":"k","to":{"Ziel":"https://a.test/"}}`, mapping("kurz", "alias", "to.ziel", "URL"), a + `,"alias":"k"}`},
		{"Link,URL\nhttps://a.test/,https://s.test/k\n", mapping("Link", "url"), "2 " + a + "}"},
		{"url,,title\nhttps://a.test/,?utm_id=1,\n", Options{}, "--ignore 'column 2'"},
		{"url,,title\nhttps://a.test/,?utm_id=1,\n", ignoring("Column 2"), "2 " + a + "}"},
		{a + `,"meta":{"maxVisits":1,"ttl":1}}`, ignoring("meta"), "1 " + a + "}"},
		{a + `,"x":[{"ttl":1,"id":2}]}`, ignoring("x.ttl"), "1 " + a + "}\nnote"},
		{"url,x\nhttps://a.test/,\"{\"\"ttl\"\":1}\"\n", ignoring("x.ttl"), "2 " + a + "}\nnote"},
		{"url,title\nhttps://a.test/,\n", ignoring("titel"), "error: --ignore titel: the file has no such column, only url, title"},
		{"url,title\nhttps://a.test/,\n", ignoring("a", "b"), "error: --ignore a: the file has no such column, only url, title; it also lacks b"},
		{a + "}", mapping("slug", "alias"), "error: --map slug=alias: the file has no such column"},
		{"https://a.test/\n", ignoring("x"), "error: --ignore x: the file has no named columns"},
		{`{"reason":"x","url":"https://a.test/"}`, ignoring("ttl"), "1 " + a + "}\n"},
		{a + "}", mapping("url", "link"), "error: --map url=link: after the =, want one of url, key"},
		{a + "}", mapping("a", "url", "b", "url"), "error: --map b=url: only one column can be url"},

		// Documents
		{`{"deletedLinks":[` + a + `}],"links":[` + a + `}]}`, Options{}, `1 refused: the link may be disabled, because of "deletedLinks" around it: leave it out, or move it to another list` + "\n1 " + a + "}"},
		{`[{"links":[` + a + `}],"active":false},{"active":true,"links":[` + a + `}]}]`, Options{}, "1 " + a + `,"paused":true}` + "\n1 " + a + "}"},
		{`{"pausedLinks":[` + a + `,"disabled":true}]}`, Options{}, "in line 1, " + notePaused},
		{`{"includeDisabled":true,"links":[` + a + `}]}`, Options{}, `1 refused: the link may be disabled, because of "includeDisabled"`},
		{`[{"status":"Paused","links":[` + a + `}]},{"status":"ok","links":[` + a + `}]}]`, Options{}, "1 " + a + `,"paused":true}` + "\n1 " + a + "}"},
		{`{"status":"deleted","links":[` + a + `}]}`, Options{}, `1 refused: the link may be disabled, because of "deleted"`},
		{`{"disabled":1,"links":[` + a + `}]}`, Options{}, "1 " + a + "}"},
		{`{"domains":[{"host":"go.test","links":[` + a + `}]}]}`, Options{KeepDomains: true}, `1 refused: "host" around the link may be its domain`},
		{`{"domain":"go.test","links":[` + a + `}]}`, Options{KeepDomains: true, Domain: "go.test"}, a + `,"domain":"go.test"}`},
		{`[{"id":1,"slug":"k"},` + a + `},{"id":3}]`, Options{}, "1 refused: the row has no URL\n1 " + a + "}\n1 refused: the row has no URL"},
		{`{"variants":[{"url":"https://b.test/"}],"destination":"https://a.test/"}`, Options{}, `1 refused: "variants"`},
		{`[{"deleted":true,"data":` + a + `}}]`, Options{}, `1 refused: "deleted"`},
		{`{"data":[{"id":1,"attributes":` + a + `,"title":"A"}}]}`, Options{}, a + `,"title":"A"}`},
		{`{"domain":"go.test","links":[` + a + `}],"users":[{"id":1}]}`, Options{}, "ignored outside the links: domain, users"},
		{`{"links":[` + a + `}],"pagination":{"currentPage":1,"pagesCount":3}}`, Options{}, "it ends with page 1 of 3"},
		{`{"has_more":true,"links":[` + a + `}]}`, Options{}, `"has_more" says that more follow`},
		{"[" + strings.Repeat(`{"slashtag":"k","destination":"https://a.test/"},`, 25)[:25*49-1] + "]", Options{}, "may be only the first page"},
	} {
		if got := describe(c.file, c.o); !strings.Contains(got, c.want) ||
			strings.Contains(got, "error: ") != strings.Contains(c.want, "error: ") {
			t.Errorf("%s\ngot  %swant %s", c.file, got, c.want)
		}
	}
}

func TestLastPage(t *testing.T) {
	const links = `"links":[{"url":"https://a.test/"}]`
	for _, file := range []string{
		`{` + links + `,"next_cursor":"x","total":2}{` + links + `,"total":2}`,
		`[{` + links + `,"next":"x"},{` + links + `,"next":null}]`,
		`{` + links + `,"cursor":"x","list_complete":true,"clicks":{"total":50}}`,
	} {
		if got := describe(file, Options{}); strings.Contains(got, "first page") || strings.Contains(got, "refused") {
			t.Errorf("%s: want no %q and no %q in it, got:\n%s", file, "first page", "refused", got)
		}
	}
}

func TestColumnsOfAFile(t *testing.T) {
	f, _, _ := readRows(strings.NewReader("url,password,pin,Notes,slug\nhttps://a.test/,sesame,1234,Hi,k\n"), Options{})
	const want = "[{url url imported https://a.test/} {password password imported } {pin  stops } {Notes  ignored Hi} {slug code ignored k}]"
	if got := fmt.Sprint(f.Columns()); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRowWithSeveralCodesIsRejectedOnce(t *testing.T) {
	f, rows, _ := readRows(strings.NewReader("bitlink,custom bitlink,long url\ns.test/a,s.test/b,https://a.test/\n"), Options{KeepCodes: true})
	var out strings.Builder
	rejects := f.Rejects(&out)
	for _, row := range rows {
		rejects.Add(row, "taken")
	}
	if want := "reason,bitlink,custom bitlink,long url\nline 2: taken,s.test/a,s.test/b,https://a.test/\n"; len(rows) != 2 || out.String() != want {
		t.Errorf("%d rows, want 2 and %q:\n%s", len(rows), want, &out)
	}
}
