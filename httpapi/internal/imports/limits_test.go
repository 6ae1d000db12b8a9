package imports

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/internal/rowkey"
)

func gzipped(data []byte) []byte {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	w.Write(data)
	w.Close()
	return packed.Bytes()
}

func TestUnpackIsBounded(t *testing.T) {
	large := bytes.Repeat(gzipped(make([]byte, 1<<20)), maxFile>>20+1) // gzip joins its members
	var workbook bytes.Buffer
	w := zip.NewWriter(&workbook)
	for _, name := range []string{"xl/a.xml", "xl/b.xml"} {
		w.CreateRaw(&zip.FileHeader{Name: name, UncompressedSize64: maxText/2 + 1})
	}
	w.Close()
	for _, test := range []struct {
		file []byte
		want string
	}{
		{gzipped(large), errUnpacked.Detail},
		{gzipped(workbook.Bytes()), errText.Detail},
		{gzipped(gzipped(gzipped(gzipped(nil)))), "more than 3 times"},
	} {
		if _, err := unpack(t.Context(), test.file); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("got %v, want %s", err, test.want)
		}
	}
}

func TestRowsAreBounded(t *testing.T) {
	if maxRows > rowkey.InMemory {
		t.Error("the keys of the rows would need a temporary file")
	}
	if testing.Short() {
		t.Skip("it reads many rows")
	}
	u := &upload{file: bytes.Repeat([]byte("http://a.b\n"), maxRows+1)}
	if _, err := u.survey(t.Context()); err != errRows {
		t.Errorf("got %v", err)
	}
}

func TestReadingEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	u := &upload{file: []byte("http://a.b\n")}
	cancel(errSlow)
	if _, err := u.survey(ctx); err != errSlow {
		t.Errorf("survey: %v", err)
	}
	if _, err := unpack(ctx, gzipped(u.file)); err != errSlow {
		t.Errorf("unpack: %v", err)
	}
}
