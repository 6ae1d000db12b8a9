package linkfile

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestAnExportKeepsItsAuthors(t *testing.T) {
	const head, row = "key,url,alias,created_at,updated_at,owner,created_by,updated_by\n", "abc,https://a.test/,true,2020-01-01,2021-01-01,"
	admin := Options{KeepHistory: true, KeepAuthors: true}
	for _, tt := range []struct {
		file string
		o    Options
		want string
	}{
		{head + row + "ann,bob,cy", admin, `"owner":"ann","created_by":"bob","updated_by":"cy"}`},
		{head + row + "ann,ann,", admin, `"owner":"ann"}`},
		{head + row + "ann,,", admin, `"owner":"ann"}`},
		{head + row + "ann,,cy", admin, `"owner":"ann","created_by":"","updated_by":"cy"}`},
		{head + row + "ann,ann,", Options{
			KeepHistory: true,
			KeepAuthors: true,
			Owner:       "di",
		}, `"owner":"di","created_by":"ann"}`},
		{head + row + "ann,bob,cy", Options{KeepHistory: true}, `"owner":"ann"}`},
		{`{"key":"abc","url":"https://a.test/","alias":true,"created_at":"2020-01-01","created_by":"bob"}`, admin, `"owner":"","created_by":"bob"}`},
		{"url,created_by\nhttps://a.test/,bob", admin, `{"owner":"bob"}`},
	} {
		f, err := Open(strings.NewReader(tt.file), tt.o)
		if err != nil {
			t.Fatal(err)
		}
		got, err := f.Next()
		if history, _ := json.Marshal(got.Link.History); err != nil || !strings.HasSuffix(string(history), tt.want) {
			t.Errorf("%s: got %s, %v, %v; want %s", tt.file, history, got.Fault, err, tt.want)
		}
	}
}
