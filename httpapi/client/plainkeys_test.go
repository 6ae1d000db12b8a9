package client

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

func keysBody(list string) []byte {
	return []byte(`{"keyspace":"default","keys":[` + list + `],"receipt":"AQID"}` + "\n")
}

func TestPlainKeysAreThoseOfTheJSON(t *testing.T) {
	for list, plain := range map[string]bool{
		`"abc"`: true, `"abc","def","ghi"`: true, `"a"`: true,
		``: false, `"abc","de"`: false, `"ab","c","def"`: false, `"ab","\n"`: false, `"abc", "de"`: false, `"abc"."def"`: false,
		`"abcd","","a"`: false, `"abc",`: false, `"abc"],"more":["def"`: false,
	} {
		var want plainKeys
		if got, ok := decodePlainKeys(keysBody(list)); ok != plain {
			t.Errorf("%s: got plain = %t, want %t", list, ok, plain)
		} else if err := json.Unmarshal(keysBody(list), &want); plain && (err != nil || !reflect.DeepEqual(got, want)) {
			t.Errorf("%s: %+v, want %+v, %v", list, got, want, err)
		}
	}
	if _, ok := decodePlainKeys([]byte(`{"keyspace":"default","keys":["abc"],"receipt":"AQID","more":"x"}` + "\n")); ok {
		t.Error("a new field is part of the receipt")
	}
}

func BenchmarkDecodeKeys(b *testing.B) {
	body := keysBody(strings.Repeat(`"9KrSOU",`, 9999) + `"ZDDlP5"`)
	b.Run("plain", func(b *testing.B) {
		for b.Loop() {
			decodePlainKeys(body)
		}
	})
	b.Run("json", func(b *testing.B) {
		for b.Loop() {
			json.Unmarshal(body, new(plainKeys))
		}
	})
}
