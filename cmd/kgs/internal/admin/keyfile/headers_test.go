package keyfile

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestWordsAboveTheFirstKeyAreHeaders(t *testing.T) {
	want := []string{"9KrSOU", "ZDDlP5"}
	for _, name := range []string{
		"order-id", "Column 1", "Gutschein-Nr.", "?column?", "UID", "Order #", "old_id", "CUSTOMER_ID", "INVOICE NO", "customer number", "№ заказа",
		"aBcdE", // a key that has lost a character looks no different
	} {
		for _, file := range []string{
			name + "\n9KrSOU\nZDDlP5\n",
			"Orders of 2026\n" + name + "\n9KrSOU\nZDDlP5\n",
			name + ",title\n9KrSOU,a\nZDDlP5,b\n",
			"Exported on Monday, May 4, 2026\n" + name + ",title\n9KrSOU,a\nZDDlP5,b\n",
		} {
			got := mustRead(t, file, links, "")
			check.DeepEqual(t, got.texts(), want)
			check.Contains(t, got.notes, `is a header: "`+name)
		}
	}
}

func TestNoSpellingOfACodeIsAHeader(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		alphabet := keyspace.Alphabets[rapid.SampledFrom([]string{"uppercase", "base36", "base62", "crockford32"}).Draw(t, "alphabet")]
		code := rapid.StringOfN(rapid.RuneFrom([]rune(alphabet)), 8, 8, 8).Draw(t, "code")
		at := rapid.IntRange(1, 7).Draw(t, "group")
		code = code[:at] + rapid.SampledFrom([]string{"", " ", "-", "_", "."}).Draw(t, "separator") + code[at:]
		top := rapid.SampledFrom([]string{"", "code\n", "Our vouchers\ncode\n"}).Draw(t, "top")

		got, err := read(strings.NewReader(top+code), client.Keyspace{Alphabet: alphabet, Length: 8, Redeemable: true}, "")
		if err != nil || len(got.entries) != 1 || got.entries[0].Text != code {
			t.Fatalf("got %+v, %v; want %q", got, err, code)
		}
	})
}

func TestTheClusterJudgesWordsWithTheFormOfAKey(t *testing.T) {
	const file = "Old codes\ngift_code\nABCD_EFGH\ngift_code\nOld stock\n"
	var asked []string
	got, err := readWith(strings.NewReader(file), FormOf(tickets), Options{IsRefused: func(text string) (bool, error) {
		asked = append(asked, text)
		return text != "ABCD_EFGH", nil
	}})
	check.NoError(t, err)
	check.DeepEqual(t, asked, []string{"Old codes", "gift_code", "ABCD_EFGH"})
	check.DeepEqual(t, got.texts(), []string{"ABCD_EFGH", "Old stock"})

	failure := errors.New("no leader")
	_, err = Open(strings.NewReader(file), FormOf(tickets), Options{IsRefused: func(string) (bool, error) { return true, failure }})
	check.ErrorIs(t, err, failure)
}

func TestColumnNamesAHeaderWithTheFormOfAKey(t *testing.T) {
	check.DeepEqual(t, mustRead(t, "coupon\n9KrSOU\n", links, "").texts(), []string{"coupon", "9KrSOU"})
	check.DeepEqual(t, mustRead(t, "coupon\n9KrSOU\ncoupon\n", links, "coupon").texts(), []string{"9KrSOU", "coupon"})
}

func TestAListOfWordsHasOneHeader(t *testing.T) {
	for _, count := range []int{2, 2 * rowfile.HeaderRows} {
		got := mustRead(t, tableOf("code", count, func(int) string { return "qwertz" }), letters, "")
		check.Equal(t, len(got.entries), count)
		check.Contains(t, got.hints, "wrong case")
	}
}

func TestARowOfAnotherTableIsNoHeader(t *testing.T) {
	for _, key := range []string{"446124", `"446,124.00"`, "Jr.;446124", "4.46124E+05", `"4,46124E+05"`, "'446124"} {
		got := mustRead(t, "name,no\nAnn,"+key+"\n770152,Bo\n770153,Cy\n770154,Di\n", pins, "1")
		check.DeepEqual(t, got.texts(), []string{"Ann", "770152", "770153", "770154"})
		check.Contains(t, got.hints, "line 2 has a key in it")
	}

	padded := mustRead(t, "name,no\nBo,770152\nCy,770153\n446124;Ann,\n", pins, "no")
	check.DeepEqual(t, padded.texts(), []string{"770152", "770153", "446124;Ann"})

	padded = mustRead(t, "name,no\nBo,770152\nCy,770153\nAnn;446124,\n", pins, "no")
	check.DeepEqual(t, padded.texts(), []string{"770152", "770153", "Ann;446124"})

	got := mustRead(t, "Total:,446124\nno,name\n770152,Bo\n", pins, "1")
	check.DeepEqual(t, got.texts(), []string{"770152"})
}

func TestALineWithAKeyInItIsNoHeader(t *testing.T) {
	for _, tt := range []struct {
		space      client.Keyspace
		first, key string
	}{
		{pins, "446124 (refunded)", "770152"},
		{pins, "refunded order 446124", "770152"},
		{pins, "Nr446124 storniert", "770152"},
		{pins, "446,124 was refunded", "770152"},
		{pins, "refunded 446 124", "770152"},
		{orders, "446124 refunded", "O-770152"},
		{gifts, "g-abcdefgh lost", "G-ABCD2346"},
		{orders, "o-446124 was refunded", "O-770152"},
		{letters, "qwertz", "QUCAVL"},
		{letters, "qwertz (used)", "QUCAVL"},
		{letters, "used by Ann: QWERTZ", "QUCAVL"},
		{tickets, "abcdefg2", "ABCD2345"},
		{gifts, "G ABCD 2345 (lost)", "G-ABCD2346"},
		{links, "aB3xYz is our page", "9KrSOU"},
		{links, "abcdef - our page", "9KrSOU"},
	} {
		file := "code\n" + tt.first + "\n" + tt.key + "\n"
		refusesAll := Options{IsRefused: func(string) (bool, error) { return true, nil }}

		got, err := readWith(strings.NewReader(file), FormOf(tt.space), refusesAll)
		check.NoError(t, err)
		check.DeepEqual(t, got.texts(), []string{tt.first, tt.key})
		check.Contains(t, got.hints, "line 2 has a key in it")
	}

	check.DeepEqual(t, mustRead(t, "kunden\nQUCAVL\n", letters, "kunden").texts(), []string{"QUCAVL"})
}

func TestASecondHeaderIsSkippedOnlyIfItIsTheSame(t *testing.T) {
	const table = "no,name\n770152,Ann\n"
	check.DeepEqual(t, mustRead(t, table+"No, Name\n770153,Bo\n", pins, "no").texts(), []string{"770152", "770153"})

	for _, second := range []string{"name,no\nBo,770153\n", "zip,no\n560001,770153\n", "name;no\nBo;770153\n"} {
		_, err := read(strings.NewReader(table+"770154,Cy\n770155,Di\n"+second), pins, "no")
		check.Contains(t, fmt.Sprint(err), "line 5 is a second header row")
	}

	_, err := read(strings.NewReader("Spring\nno,name,,\n770152,Ann,,\nname,no\nBo,770153\nCy,770154\nDi,770155\n"), pins, "")
	check.Contains(t, fmt.Sprint(err), "line 4 is a second header row")
}

func TestAStatusThatRepeatsTheNameOfItsColumnIsNoHeader(t *testing.T) {
	const file = "no,name,paid\n770152,Ann,paid\nNULL,Bo,paid\n,Cy,paid\npending,,paid\n770153,Di,open\n"
	check.DeepEqual(t, mustRead(t, file, pins, "no").texts(), []string{"770152", "pending", "770153"})
}

func TestALabelMakesATitleOfAllButAKey(t *testing.T) {
	const table = "name,no\nAnn,770152\n"
	check.DeepEqual(t, mustRead(t, "Exported on:,2026-05-01\n"+table, pins, "no").texts(), []string{"770152"})
	check.DeepEqual(t, mustRead(t, "Sorted by:,no\n"+table, pins, "no").texts(), []string{"770152"})

	_, err := read(strings.NewReader("Note:,446124\n"+table), pins, "no")
	check.Contains(t, fmt.Sprint(err), "line 2 is a header row, but rows are above it")
}
