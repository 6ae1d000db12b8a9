package client

import (
	"encoding/json"
	"reflect"
	"testing"
)

const linkStart = `{"key":"abc","short_url":"http://go.test/abc","url":"https://a.test/?b&c","created_at":"2027-01-02T03:04:05.678Z","redirect":302,"alias":`

var linkEndings = map[string]bool{ // whether the line is plain
	`false}`: true,
	`true,"title":"Café","tags":["a",",","]"],"forward_query":true,"owner":"ann","created_by":"bob"}`: true,
	`true,"updated_at":"2027-02-03T04:05:06Z","owner":"ann","version":12,"updated_by":"bob"}`:         true,
	`true,"updated_at":""}`:       false,
	`true,"version":1.5}`:         false,
	`true,"version":null}`:        false,
	`true,"title":"\"a\""}`:       false,
	`true,"tags":[]}`:             false,
	`true,"tags":[1]}`:            false,
	`false,"paused":true}`:        false,
	`false,"replay":"unchanged"}`: false,
	`null}`:                       false,
	`false`:                       false,
}

func TestWhichLinksArePlain(t *testing.T) {
	for ending, want := range linkEndings {
		if got := decodePlainLink([]byte(linkStart+ending+"\n")) != nil; got != want {
			t.Errorf("%s: got plain = %t, want %t", ending, got, want)
		}
	}
}

func FuzzPlainLinkIsThatOfTheJSON(f *testing.F) {
	for ending := range linkEndings {
		f.Add([]byte(linkStart + ending + "\n"))
	}

	f.Fuzz(func(t *testing.T, line []byte) {
		got, want := decodePlainLink(line), &Link{}
		if got == nil || !json.Valid(line) { // no node writes invalid JSON
			return
		}
		if err := json.Unmarshal(line, want); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v, %v", line, got, want, err)
		}
	})
}

func TestOnlyAMemberNamedCodeMakesALineAnError(t *testing.T) {
	tagged := linkStart + `true,"tags":["code"],"paused":true}`
	link, err := decodeBatchLine([]byte(tagged), Meta{})
	if err != nil || link.Err != nil {
		t.Fatalf("got %+v, %v, want a link", link, err)
	}

	refused := `{"title":"Taken","status":409,"code":"alias_taken","line":2,"existing":` + tagged + `}`
	got, err := decodeBatchLine([]byte(refused), Meta{Node: "n1"})
	want := BatchResult{
		Err:      &Error{Title: "Taken", Status: 409, Code: CodeAliasTaken, Line: 2, Node: "n1"},
		Existing: link.Link,
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}
