package strictjson

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// members has each type of field that the routes use.
type members struct {
	link
	Alias   *string
	Count   int
	Space   string
	Force   bool
	Total   uint64
	Keys    []string
	Rules   *[]json.RawMessage
	History json.RawMessage
	Map     map[string]string
}

func (m *members) fields() []Field {
	return append(m.link.fields(),
		String("alias", &m.Alias),
		Number("count", &m.Count),
		String("keyspace", &m.Space),
		Bool("force", &m.Force),
		Number("total", &m.Total),
		Strings("keys", &m.Keys).AtMost(2),
		Custom("rules", &m.Rules, "rules"),
		Custom("history", &m.History, "an object"),
		Custom("map", &m.Map, "an object"))
}

// compareDecoders checks that Decode has the result or the error of decodeStrictly. It reports whether
// the fast path has accepted the data.
func compareDecoders(t *testing.T, data []byte) (isPlain bool) {
	t.Helper()
	for _, null := range []Nulls{NullIsAbsent, NullIsWrong, NullClears} {
		var got, want members
		err := Decode(data, null, got.fields()...)
		wantErr := decodeStrictly(data, null, want.fields())

		if fmt.Sprint(err) != fmt.Sprint(wantErr) || err == nil && !reflect.DeepEqual(got, want) {
			t.Fatalf("%q with nulls %d: got %+v, %v; want %+v, %v", data, null, got, err, want, wantErr)
		}
	}
	return decodePlain(data, NullIsAbsent, new(members).fields())
}

func FuzzDecodePlain(f *testing.F) {
	for _, seed := range []string{`{}`, ` { "url" : "x" , "redirect":301 } `, `{"url":"é","alias":"abc","count":7,"keyspace":"k"}`, `{"url":"a","url":"b"}`,
		`{"redirect":null,"title":null}`, `{"redirect":01}`, `{"redirect":301.0}`, `{"redirect":-1}`, `{"redirect":1234567890}`, `{"redirect":7}x`, `{"url":"a",}`,
		`{"url":"\n"}`, "{\"url\":\"\n\"}", "{\"url\":\"\xff\"}", `{"tags":["a"],"url":"b"}`, `{"ttl":"1h"}`, `{"url":"a"`, `{"url"`, `{"redirect":3`, `{"keyspace":null,"count":2}`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) { compareDecoders(t, data) })
}

// Random requests, half of them with a few wrong bytes, get the same answer on both paths.
func TestTheFastPathAgreesWithTheStrictDecoder(t *testing.T) {
	texts := []string{`""`, `"a"`, `"é,}"`, `"\"]"`, `"\\"`, `"\n\u00e9"`, `"\ud83d\ude00"`, `"\ud83d"`, `"null"`, `null`}
	numbers := []string{`0`, `301`, `1234567890`, `-1`, `01`, `1.0`, `1e2`, `null`}
	flags := []string{`true`, `false`, `null`}
	lists := []string{`[]`, `["a"]`, `[ "a" , "" ]`, `["a",]`, `["a" "b"]`, `[ "]" , "\"" ]`, `["a","b","c"]`, `["a",null]`, `["\udc00"]`, `[{"a":[1]},[]]`, `null`}
	objects := []string{`{}`, `{"a":"}"}`, `{ "a" : "b", "a":"c" }`, `{"a":{"b":[]}}`, `null`}
	kinds := []struct {
		names  string
		values []string
	}{
		{`url title keyspace URL \u0075rl`, texts},
		{"redirect count total", numbers},
		{"forward_query force", flags},
		{"tags keys rules", lists},
		{"history map", objects},
		{"url count force tags history", slices.Concat(texts, numbers, flags, lists, objects)},
	}

	random := rand.New(rand.NewPCG(1, 2))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	space := func() string { return pick("", "", "", " ", "\r\n\t") }

	const requests = 10_000
	plain := 0
	for range requests {
		var parts []string
		for range random.IntN(4) {
			kind := kinds[random.IntN(len(kinds))]
			name := `"` + pick(strings.Fields(kind.names)...) + `"`
			parts = append(parts, space()+name+space()+":"+space()+pick(kind.values...)+space())
		}

		data := space() + "{" + strings.Join(parts, ",") + "}" + space()
		for range max(0, random.IntN(4)-1) {
			at := random.IntN(len(data))
			wrong := pick(`"`, `\`, ",", ":", "{", "}", "[", "]", " ", "0", "x", "\x00", "\f", "\xff")
			data = data[:at] + pick(wrong+data[at:], wrong+data[at+1:], data[at+1:]+" ")
		}

		if compareDecoders(t, []byte(data)) {
			plain++
		}
	}

	if plain < requests/5 {
		t.Errorf("only %d of %d requests have taken the fast path", plain, requests)
	}
}

func TestAListOrAnEscapeStaysOnTheFastPath(t *testing.T) {
	const line = `{"url":"a\u0026b","tags":["a","b"],"forward_query":true,"history":{"visits":1}}`
	if !compareDecoders(t, []byte(line)) {
		t.Errorf("%s needs the strict decoder", line)
	}
}
