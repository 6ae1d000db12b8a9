package imports

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/linkfile"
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
	for _, test := range []struct {
		file []byte
		want string
	}{
		{gzipped(large), errUnpacked.Detail},
		{gzipped(gzipped(gzipped(gzipped(nil)))), "more than 3 times"},
	} {
		if _, err := unpack(t.Context(), test.file); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("got %v, want %s", err, test.want)
		}
	}
}

func TestAWorkbookIsBounded(t *testing.T) {
	var workbook bytes.Buffer
	w := zip.NewWriter(&workbook)
	w.CreateRaw(&zip.FileHeader{Name: "_rels/.rels", UncompressedSize64: maxText + 1})
	w.Close()

	if _, err := (&upload{file: workbook.Bytes()}).survey(t.Context()); err != errText {
		t.Errorf("got %v, want errText", err)
	}
}

func TestRowsAreBounded(t *testing.T) {
	if maxRows > linkfile.RowsInMemory {
		t.Errorf("the keys of the rows would need a temporary file: got %v, want at most %v",
			maxRows, linkfile.RowsInMemory)
	}
	if testing.Short() {
		t.Skip("it reads many rows")
	}
	u := &upload{file: bytes.Repeat([]byte("http://a.b\n"), maxRows+1)}
	if _, err := u.survey(t.Context()); err != errRows {
		t.Errorf("got %v, want errRows", err)
	}
	u.file = bytes.Repeat([]byte("http://a.b/"+strings.Repeat("x", 1<<12)+"\n"), maxText>>12) // as a workbook can yield
	if _, err := u.survey(t.Context()); !errors.Is(err, errText) {
		t.Errorf("long rows: got %v, want errText", err)
	}
}

func TestReadingEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	u := &upload{file: []byte("http://a.b\n")}
	cancel(errSlow)
	if _, err := u.survey(ctx); err != errSlow {
		t.Errorf("survey: got %v, want errSlow", err)
	}
	if _, err := unpack(ctx, gzipped(u.file)); err != errSlow {
		t.Errorf("unpack: got %v, want errSlow", err)
	}
}

func TestManyPartsAreNotListed(t *testing.T) {
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	for range 10_001 {
		w.CreateRaw(&zip.FileHeader{Name: "a"})
	}
	w.Close()
	if _, err := (&upload{file: archive.Bytes()}).survey(t.Context()); err == nil || !strings.Contains(err.Error(), "10000 parts") {
		t.Errorf(`got %v, want an error with "10000 parts"`, err)
	}
}

// laterContext ends when it has been asked a number of times.
type laterContext struct {
	context.Context
	left *int
}

func (c laterContext) Err() error {
	if *c.left--; *c.left < 0 {
		return context.Canceled
	}
	return nil
}

// The parser has read all of a workbook before it scans the sheet.
func TestScanOfWorkbookEndsWithItsContext(t *testing.T) {
	var workbook bytes.Buffer
	w := zip.NewWriter(&workbook)
	for name, content := range map[string]string{
		"_rels/.rels":             `<Relationship Type="officeDocument" Target="workbook.xml"/>`,
		"_rels/workbook.xml.rels": `<Relationship Id="a" Type="worksheet" Target="a.xml"/>`,
		"workbook.xml":            `<sheet id="a"/>`,
		"a.xml":                   `<worksheet><sheetData><row><c t="str"><v>http://a.b</v></c></row>` + strings.Repeat(" ", 900<<10) + `</sheetData><cut>`,
	} {
		part, _ := w.Create(name)
		part.Write([]byte(content))
	}
	w.Close()
	u := &upload{file: workbook.Bytes()}
	if _, err := u.open(laterContext{context.Background(), new(50)}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
}
