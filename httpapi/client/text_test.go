package client

import (
	"strings"
	"testing"
)

func TestTextThatIsNotUTF8IsRefused(t *testing.T) {
	const latin1 = "M\xfcller-1"
	for field, request := range map[string]any{
		"title":     NewLink{Title: latin1},
		"tags":      &NewLink{Title: "\ufffd", Tags: []string{"a", latin1}},
		"url":       LinkChange{URL: new(latin1)},
		"blocklist": NewKeyspace{Blocklist: []string{latin1}}.body(),
		"request":   map[string]any{"a": map[string]string{latin1: ""}},
	} {
		err := new(call).setJSON(request)
		if want := field + " is not valid UTF-8"; !HasCode(err, CodeInvalidRequest) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s with %q", err, CodeInvalidRequest, want)
		}
	}

	_, err := encodeBatch([]NewLink{{Title: "Müller"}, {Title: latin1}}, nil)
	if want := "link 2: title"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}

	for _, valid := range []string{"Müller-1", "M\ufffdller-1", `\ufffd`} {
		if err := new(call).setJSON(NewLink{Title: valid}); err != nil {
			t.Errorf("the title %q: %v", valid, err)
		}
	}
}
