package keyfile

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// tableOf returns a header and count rows.
func tableOf(header string, count int, row func(i int) string) string {
	lines := []string{header}
	for i := range count {
		lines = append(lines, row(i))
	}
	return strings.Join(lines, "\n") + "\n"
}

func linkKey(i int) string { return fmt.Sprintf("k%02dX%02d", i%100, i/100) }

func status(i int) string { return []string{"active", "expired", "active"}[i%3] }

func TestOnlyAColumnOfDistinctKeysIsChosen(t *testing.T) {
	for _, tt := range []struct {
		header string
		row    func(i int) string
		want   string // in the notes, or in the error
	}{
		{"code,status", func(i int) string { return linkKey(i) + "," + status(i) }, `are in column 1 ("code")`},
		{"short_url,key", func(i int) string { return "https://s.example/" + linkKey(i) + "," + linkKey(i) }, `are in column 2 ("key")`},
		{"short_url,status", func(i int) string { return "s.example/" + linkKey(i) + "," + status(i) }, "none of the columns"},
		{"short_url,user", func(i int) string { return fmt.Sprintf("https://s.example/%s,user%03d", linkKey(i), i) }, "could all have keys"},
		{"alias,status", func(i int) string { return fmt.Sprintf("my-%d,%s", i, status(i)) }, "none of the columns"},
		{"alias,city", func(i int) string { return fmt.Sprintf("my-%d,Berl%c%c", i, 'a'+i/10, 'a'+i%10) }, "none of the columns"},
		{"code,n", func(i int) string { return linkKey(i/3) + ",1" }, "none of the columns"},
		{"code,item", func(i int) string { return fmt.Sprintf("%s,item%03d", linkKey(i/3), i) }, "could all have keys"},
	} {
		got, err := read(strings.NewReader(tableOf(tt.header, 90, tt.row)), links, "")
		check.Contains(t, fmt.Sprint(got.notes, err), tt.want)
	}
}

func TestDataIsNotTakenForAHeader(t *testing.T) {
	for _, tt := range []struct {
		file, column string
		want         []string
	}{
		{"https://s.example/aBcdEf\n9KrSOU\n", "", []string{"https://s.example/aBcdEf", "9KrSOU"}},
		{"9KrSOU\naBcdE\n", "", []string{"9KrSOU", "aBcdE"}},
		{"Titel|Kurz link\nAcme|Jobs|Abcdef\na|9KrSOU\nb|ZDDlP5\n", "", []string{"Acme|Jobs|Abcdef", "9KrSOU", "ZDDlP5"}},
		// Every title has a bar, so only the header shows that the column is wrong.
		{"title|code\nAcme|Careers|9KrSOU\nAcme|Contact|ZDDlP5\n", "2", []string{"title|code", "Careers", "Contact"}},
	} {
		check.DeepEqual(t, mustRead(t, tt.file, links, tt.column).texts(), tt.want)
	}
}

// The cluster ignores punctuation in codes, so it would exclude another code.
func TestAFormattedNumberIsNoCode(t *testing.T) {
	codes := client.Keyspace{Alphabet: "0123456789", Length: 6, Redeemable: true}
	for text, isFault := range map[string]bool{"12345.0": true, "1234.00": true, "1.23E+11": true, "123 456": false} {
		check.Equal(t, mustRead(t, "111111\n"+text+"\n", codes, "").entries[1].Fault != "", isFault)
	}
}

func TestRoundedNumbers(t *testing.T) {
	for _, tt := range []struct {
		name      string
		length    int
		number    func(i int) int
		isRounded bool
	}{
		{"intact", 16, func(i int) int { return 4e15 + i*7919 }, false},
		{"to 15 digits", 16, func(i int) int { return 4e15 + i*10 }, true},
		{"to 6 digits", 12, func(i int) int { return 4e11 + i*1e6 }, true},
		{"every third one", 16, func(i int) int { return 4e15 + i*10 + i%3 }, true},
		{"only two", 12, func(i int) int { return 4e11 + max(i-1, 0)*7919 }, true},
		{"a round start", 12, func(i int) int { return 4e11 + i }, false},
		{"too short to be rounded", 8, func(i int) int { return 4e7 + i*10 }, false},
	} {
		space := client.Keyspace{Alphabet: "0123456789", Length: tt.length}
		file := tableOf("code", 200, func(i int) string { return fmt.Sprint(tt.number(i)) })
		if err := mustRead(t, file, space, "").rounding; (err != nil) != tt.isRounded {
			t.Errorf("%s: CheckRounding = %v, want an error: %t", tt.name, err, tt.isRounded)
		}
	}
}

func TestPadZeros(t *testing.T) {
	got, err := readWith(strings.NewReader("order_no,state\n0,paid\n1234,paid\n567890,paid\n-5,new\n1234.0,new\n"), FormOf(pins), Options{PadZeros: true})
	check.NoError(t, err)
	check.DeepEqual(t, got.texts(), []string{"000000", "001234", "567890", "-5", "1234.0"})

	grown := client.Keyspace{Alphabet: "0123456789", Length: 7, Lengths: []client.Length{{Length: 6}, {Length: 7}}}
	for _, space := range []client.Keyspace{links, orders, grown} {
		_, err := readWith(strings.NewReader("1234\n"), FormOf(space), Options{PadZeros: true})
		check.Contains(t, fmt.Sprint(err), "--pad-zeros: ")
	}
}

func TestShorterNumbersCannotEqualAKeyWithoutALeadingZero(t *testing.T) {
	numbers := client.Keyspace{Alphabet: "0123456789", Length: 6, NoLeadingZero: true}
	prefixed := client.Keyspace{Alphabet: "0123456789", Length: 6, Prefix: "O-", NoLeadingZero: true}
	for _, tt := range []struct {
		space      client.Keyspace
		text       string
		isTooShort bool
	}{
		{numbers, "0", true},
		{numbers, "99999", true},
		{numbers, "099999", true},
		{numbers, "100000", false},
		{numbers, "0100000", false}, // as an integer, it is a key
		{numbers, "1E+05", false},
		{prefixed, "O-17", true},
		{prefixed, "17", false},
		{pins, "17", false},
	} {
		if got := mustRead(t, tt.text+"\n", tt.space, "").entries[0]; got.IsTooShort != tt.isTooShort {
			t.Errorf("%q: got %+v, want IsTooShort = %t", tt.text, got, tt.isTooShort)
		}
	}
}

func TestThousandsAreNoColumns(t *testing.T) {
	file := tableOf("order_no", 90, func(i int) string { return fmt.Sprintf("100,%03d", i) })
	got, err := readWith(strings.NewReader(file), FormOf(pins), Options{PadZeros: true})
	check.NoError(t, err)
	check.Equal(t, got.texts()[7], "100,007")
	check.Contains(t, got.hints, "a formatted number")
}

// The column with the keys is hard to recognize, and the other one has the form of keys by chance.
func TestAnotherColumnDoesNotWin(t *testing.T) {
	numbers := client.Keyspace{Alphabet: "0123456789", Length: 6, NoLeadingZero: true}
	keyOrAlias := func(i int) string { return []string{linkKey(i), "my-link", "our-link"}[i%3] }
	for _, tt := range []struct {
		space  client.Keyspace
		header string
		row    func(i int) string
	}{
		{links, "slug,user", func(i int) string { return fmt.Sprintf("%s,user%03d", keyOrAlias(i), i) }},
		{links, "code,time", func(i int) string { return fmt.Sprintf("%s,%d", linkKey(i/30), 1_700_000_000+i) }},
		{links, "id,url", func(i int) string { return fmt.Sprintf("%d,s.example/abcd%c%c", 1_000_000+i, 'a'+i/10, 'a'+i%10) }},
		{numbers, "id,name", func(i int) string { return fmt.Sprintf("%d,#%d", i+1, 100_001+i) }},
	} {
		_, err := read(strings.NewReader(tableOf(tt.header, 90, tt.row)), tt.space, "")
		check.Contains(t, fmt.Sprint(tt.header, ": ", err), "--column")
	}
}

func TestARowThatStartsLikeAFooterIsARow(t *testing.T) {
	file := "title,code\nEmpty set theory,9KrSOU\n5 rows returned by a join,ZDDlP5\n" +
		"2 rows in set, 1 warning (0,00 sec)\nEmpty set (1 min 2.50 sec)\n2 rows selected.\n"
	check.DeepEqual(t, mustRead(t, file, links, "").texts(), []string{"9KrSOU", "ZDDlP5"})
}

func TestIDsDoNotWinAgainstKeysThatStartLate(t *testing.T) {
	numbers := client.Keyspace{Alphabet: "0123456789", Length: 6, NoLeadingZero: true}
	for _, older := range []string{"", "NULL", `\N`, "0", "-1", "n/a", "999999", "2019/#"} {
		for _, firstID := range []int{1, 200_000} {
			file := tableOf("id|invoice_no", rowfile.SampleLines+1, func(i int) string {
				return fmt.Sprint(firstID+i, "|", strings.ReplaceAll(older, "#", fmt.Sprint(i)))
			}) + "7|400001\n"
			_, rows, _ := strings.Cut(file, "\n")

			_, err := Open(strings.NewReader(file), FormOf(numbers), Options{})
			check.Contains(t, fmt.Sprint(older, firstID, err), "could all have keys")
			_, err = Open(strings.NewReader(rows), FormOf(pins), Options{PadZeros: true})
			check.Contains(t, fmt.Sprint(older, firstID, err), "could all have keys")
		}
	}
}

func TestKeysThatStartBelowTheSample(t *testing.T) {
	file := "200001,a\n" + strings.Repeat(",a\n", aheadLines) + "200002,001234\n"
	got, err := read(strings.NewReader(file), pins, "")
	check.Contains(t, fmt.Sprint(err), "could all have keys")
	check.DeepEqual(t, got.texts(), []string{"200001"})
}

func TestOnlyAnIntactKeyIsEvidence(t *testing.T) {
	numbers := client.Keyspace{Alphabet: "0123456789", Length: 6, NoLeadingZero: true}
	file := tableOf("no,state,items", 2*rowfile.SampleLines, func(i int) string { return fmt.Sprint(i, ",paid,", i%5) })
	_, err := read(strings.NewReader(file), numbers, "")
	check.Contains(t, fmt.Sprint(err), "none of the columns")
	check.Contains(t, mustRead(t, file+"100000,new,17\n", numbers, "").notes, `are in column 1 ("no")`)
}

func TestEmptyCellsAreCounted(t *testing.T) {
	for _, file := range []string{
		"NULL\n\\N\n\"\"\nQWERTZ\n\n",
		"QWERTZ\nNULL\nnull\nNULL\n",
		"id,code\n1,\n2,NULL\n3,\\N\n4,QWERTZ\n",
		" code\n------\n QWERTZ\n \n \n \n(4 rows)\n\n",
	} {
		got := mustRead(t, file, letters, "")
		check.DeepEqual(t, got.texts(), []string{"QWERTZ"})
		check.Equal(t, got.empty, 3)
	}

	short := client.Keyspace{Alphabet: links.Alphabet, Length: 4}
	check.DeepEqual(t, mustRead(t, "a1B2\nNULL\n", short, "").texts(), []string{"a1B2", "NULL"})
}

func TestTheNumberOfAColumnCountsEmptyColumns(t *testing.T) {
	for _, tt := range []struct{ older, last, column string }{
		{"2|", "3|001234", "2"},
		{"|2", "001234|3", "1"},
		{"||2|", "|001234|3|", "2"},
		{"2,,a", "3,001234,a", "2"},
		{"| 2 |  |", "| 3 | 001234 |", "2"},
	} {
		file := strings.Repeat(tt.older+"\n", rowfile.SampleLines) + tt.last
		check.DeepEqual(t, mustRead(t, file, pins, tt.column).texts(), []string{"001234"})
	}

	_, err := read(strings.NewReader("1\n2\n3\n"), pins, "2")
	check.Contains(t, fmt.Sprint(err), "only one column")
}

// sampleBytes is about what Open reads of a file with long lines.
const sampleBytes = 1 << 20

// endless repeats a line, and counts the bytes that were read.
type endless struct {
	line string
	read int
}

func (e *endless) Read(p []byte) (int, error) {
	if e.read > 20*sampleBytes {
		return 0, io.EOF
	}
	n := copy(p, e.line[e.read%len(e.line):])
	e.read += n
	return n, nil
}

func TestTheSampleOfADumpIsSmall(t *testing.T) {
	dump := &endless{line: "INSERT INTO t VALUES " + strings.Repeat("(1,'9KrSOU'),", 20_000) + "(2,'x');\n"}
	_, err := Open(dump, FormOf(links), Options{})
	check.Contains(t, fmt.Sprint(err), "a dump of a database")
	if dump.read > 3*sampleBytes {
		t.Errorf("Open has read %d bytes, want about %d", dump.read, sampleBytes)
	}
}
