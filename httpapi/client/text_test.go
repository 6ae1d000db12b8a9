package client

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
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
		check.Error(t, err, field+" is not valid UTF-8")
		check.True(t, HasCode(err, CodeInvalidRequest), "the error has the code of a node")
	}

	_, err := encodeBatch([]NewLink{{Title: "Müller"}, {Title: latin1}}, nil)
	check.Error(t, err, "link 2: title")

	for _, valid := range []string{"Müller-1", "M\ufffdller-1", `\ufffd`} {
		check.NoError(t, new(call).setJSON(NewLink{Title: valid}))
	}
}
