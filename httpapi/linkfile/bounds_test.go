package linkfile

import (
	"bytes"
	"compress/gzip"
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/internal/rowfile"
)

// drain reads a file, and returns its rows, the bytes that this has allocated, and the error that ended it early.
func drain(file string) (rows []Row, allocated uint64, err error) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f, err := Open(strings.NewReader(file), Options{})
	for err == nil {
		var row Row
		if row, err = f.Next(); err == nil {
			rows = append(rows, row)
		}
	}
	runtime.ReadMemStats(&after)
	if err == io.EOF {
		err = nil
	}
	return rows, after.TotalAlloc - before.TotalAlloc, err
}

// excelColumns is the width to which a spreadsheet may pad its rows.
const excelColumns = 1 << 14

// A row costs as much as its own cells, however many columns the header has.
func TestWideTable(t *testing.T) {
	pad := strings.Repeat(",", excelColumns-2)
	file := "url" + pad + ",title\n" + "https://shop.test/a" + pad + ",Shoes\n" + "https://shop.test/b,x\n"
	rows, _, err := drain(file)
	if err != nil || len(rows) != 2 || rows[0].Link.Title != "Shoes" || rows[1].Link.URL != "https://shop.test/b" {
		t.Fatalf("got %d rows, %v; want the 2 links of the file", len(rows), err)
	}
	f, _ := Open(strings.NewReader(file), Options{})
	table := f.source.(*layout)
	if cells, err := table.cells([]byte("https://shop.test/b,x\n")); len(cells) != 2 || len(table.used) != 2 {
		t.Errorf("a row of two cells has %d, and fields are looked for in %d columns: %v; want 2 and 2",
			len(cells), len(table.used), err)
	}
}

func BenchmarkWideTable(b *testing.B) {
	for name, columns := range map[string]int{"narrow": 128, "wide": excelColumns} {
		pad := strings.Repeat(",", columns-2) + "\n"
		file := "url,title" + pad + strings.Repeat("https://shop.test/a,Shoes"+pad, 20*excelColumns/columns)
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				drain(file)
			}
		})
	}
}

func TestCellWithManyLines(t *testing.T) {
	rows, allocated, err := drain("url,notes\nhttps://shop.test/a,\"" + strings.Repeat("line\n", 10_000) + "\"\n")
	if err != nil || len(rows) != 1 || rows[0].Fault != nil || allocated > 32<<20 {
		t.Errorf("%d rows after %d MiB: %v", len(rows), allocated>>20, err)
	}
}

func TestLongTextKeepsItsBrackets(t *testing.T) {
	const target = "https://shop.test/a"
	long := target + strings.Repeat(")", maxWrapped)
	if unwrap(long) != long || unwrap("("+target+")"+strings.Repeat(",", excelColumns)) != target {
		t.Error("want brackets to be removed only from what can be a URL")
	}
}

func TestDepthIsBounded(t *testing.T) {
	const link = `{"url":"https://shop.test/a"}`
	nest := func(open string, depth int, close string) string {
		return strings.Repeat(open, depth) + link + strings.Repeat(close, depth)
	}
	pack := func(layers int) string {
		file := []byte(link)
		for range layers {
			var packed bytes.Buffer
			w := gzip.NewWriter(&packed)
			w.Write(file)
			w.Close()
			file = packed.Bytes()
		}
		return string(file)
	}
	for name, c := range map[string]struct{ file, refusal string }{
		"the most lists":  {nest("[", rowfile.MaxDepth-1, "]"), ""},
		"one more":        {nest("[", rowfile.MaxDepth, "]"), "line 1: the JSON is nested more than 32 levels"},
		"open lists":      {strings.Repeat("[", 1<<20), "nested more than"},
		"objects":         {nest(`{"data":`, 5000, "}"), "nested more than"},
		"rules in rules":  {nest(`{"rules":`, 3000, "}"), "nested more than"},
		"the most layers": {pack(3), ""},
		"one more layer":  {pack(4), "compressed more than 3 times"},
	} {
		rows, allocated, err := drain(c.file)
		if c.refusal == "" && (err != nil || len(rows) != 1) ||
			c.refusal != "" && (err == nil || !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("%s: got %d rows, %v; want the refusal %q, or one row if that is empty",
				name, len(rows), err, c.refusal)
		}
		if allocated > 16<<20 {
			t.Errorf("%s: allocated %d MiB, want at most 16", name, allocated>>20)
		}
	}
}

func TestLongJSONRows(t *testing.T) {
	const link = `{"url":"https://shop.test/a"}`
	long := strings.Repeat("a", 2*MaxLine)
	rows, _, err := drain(`[{"url":"https://shop.test/` + long + `"},{"url":"https://shop.test/b","qr":"` + long + `","title":"` + long + `"},` + link + `]`)
	if err != nil || len(rows) != 3 || rows[0].Fault != errLongLink || rows[1].Fault != nil || rows[2].Fault != nil {
		t.Errorf("got %d rows, %v; want 3, and errLongLink only for the first", len(rows), err)
	}
	if testing.Short() {
		return
	}
	for name, file := range map[string]string{
		"a string": "[" + link + ",\n" + `{"url":"` + strings.Repeat("a", maxHeld) + `"}]`,
		"members":  "[" + link + ",\n" + `{` + strings.Repeat(`"a":1,`, maxMembers) + `"a":1}]`,
	} {
		rows, _, err := drain(file)
		if want := "line 2: a JSON object "; len(rows) != 1 || err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %d rows, %v; want 1 and an error that begins with %q",
				name, len(rows), err, want)
		}
	}
}

func TestLinkFromTheAPIWithVisitsLeft(t *testing.T) {
	rows, _, err := drain(`{"key":"abc","url":"https://shop.test/a","alias":true,"max_visits":5,"visits":2,"visits_left":3}`)
	if err != nil || len(rows) != 1 || rows[0].Fault != nil || rows[0].Link.Alias != "abc" {
		t.Errorf(`got %+v, %v; want 1 row, rows[0].Link.Alias = "abc" and no errors`, rows, err)
	}
}
