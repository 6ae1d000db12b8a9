package redeem

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/rowfile/xlsx/xlsxtest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// workbook returns a workbook with the code A and a cell for its reference.
func workbook(reference string) string {
	sheet := xlsxtest.Sheet{Name: "Orders", Rows: xlsxtest.Rows("code|reference", "A|"+reference)}
	return string(xlsxtest.Book{Sheets: []xlsxtest.Sheet{sheet}}.File())
}

func isCode(cell string) bool { return len(cell) == 1 && cell >= "A" }

func TestFormsOfAFile(t *testing.T) {
	for text, want := range map[string]string{
		"A,1\r\nB,2\r\n":       "1 A 1|2 B 2|",
		"A;1,5\nB;2\n":         "1 A 1,5|2 B 2|",
		"482019374651,00\t1\n": "1 a spreadsheet has changed the code",
		"A\t1\n":               "1 A 1|",
		"\ufeffOrders\n\nOrder ID;Total;Code\n\"1;2\";9; A\n": "4 A 1;2|",
		"order,reference,code\n1,r,A\n":                       "2 A r|",
		`[{"code":"A","reference":1001},{"code":"B"}]`:        "1 A 1001|1 no column is named reference",
		"code,reference,undone_at\nA,'@1,\nB,2,2030-01-01\n":  "2 A @1|3 the row says that the redemption was undone",
		"code,reference\nA,'@1\n":                             "2 A @1|",
		"'A,'01\nB,=\"02\"\nC,\"=\"\"3.0\"\"\"\n":             "1 A 01|2 B 02|3 C 3.0|",
		"code,reference,undone_at\nA,'01,\n":                  "2 A '01|",
		`{"code":"A","reference":"'01"}`:                      "1 A '01|",
		`{"code":"12.0","reference":"1"}`:                     "1 the code has a decimal point",
		workbook("1001.0"):                                    "2 A 1001.0|",
		"A,1\nB\n,3\nD,4,5\n":                                 "1 A 1|2 the row has no reference|3 the row has no code|4 3 cells",
		"A,1.23457E+11\n":                                     "1 a spreadsheet has changed",
		"code,order_id,order_no\nA,1,2\n":                     "line 1: no column is named reference",
		"voucher,order\nA,1\n":                                "line 1: no column is named code",
		"Voucher,Amount\nA,10\n":                              "line 1 is no header that names the columns",
		"A,1e+05\nB,\"1,200,345\"\n":                          "in a spreadsheet|2 the reference has thousands separators",
		"A;1,,\n":                                             "1 the reference ends with a separator",
		`{"code":"A","reference":"100.200"}`:                  "1 A 100.200|",
		"code,reference,undone_at\nA,100.200,\n":              "2 A 100.200|",
		`{"code":"A","reference":"1001.00"}`:                  "1 A 1001.00|",
		`{"code":"A","reference":1001.00}`:                    "1 a spreadsheet has changed",
		`{"code":"A","reference":"1001.0"}`:                   "1 A 1001.0|",
		`{"code":"A","reference":"1.2E+11"}`:                  "1 A 1.2E+11|",
		`A,"1001.00"`:                                         "1 a spreadsheet has changed",
		`A,"TV 55"""`:                                         `1 A TV 55"|`,
		"A,1\nB,\"2\" \t":                                     "2 the reference ends with a separator or a quote",
		"A,1\nB,\"2\"\"\" \t":                                 "2 the reference ends with a separator or a quote",
		"A,1001.0\n":                                          "1 a spreadsheet has changed",
		"A,1\nB,NULL\nC,\\N\n":                                "2 the row has no reference|3 the row has no reference",
		"A,1\nB,#N/A\n":                                       "2 the reference is a formula that has failed",
		`{"code":"A","order":{"id":1}}`:                       "1 the row has no reference",
		workbook("<c><f>C2</f></c>"):                          "2 the reference is a formula that has failed",
		workbook("<c><v>1.23456789012345E+18</v></c>"):        "2 a spreadsheet has changed",
		workbook("<c><v>1234567890123456789</v></c>"):         "2 A 1234567890123456789|",
		"A\nB\n":            "want the columns code and reference",
		"A,1,9.90\nB,2,5\n": "want the columns code and reference",
	} {
		var got strings.Builder
		f, err := openFile(strings.NewReader(text), isCode)
		for err == nil {
			var e entry
			if e, err = f.next(); e.fault != nil {
				fmt.Fprintf(&got, "%d %v|", e.line, e.fault)
			} else if err == nil {
				fmt.Fprintf(&got, "%d %s %s|", e.line, e.code, e.reference)
			}
		}

		check.Contains(t, got.String()+err.Error(), want)
	}
}

// redeemRows redeems the code A under the references 1 to count, and returns the output and the error.
func redeemRows(t *testing.T, count int, redeem func(entry) (client.Redemption, error)) (string, error) {
	var text, out strings.Builder
	for i := range count {
		fmt.Fprintf(&text, "A,%d\n", i+1)
	}

	r := &run{
		redeem:     func(_ context.Context, e entry) (client.Redemption, error) { return redeem(e) },
		onThrottle: func() {},
		report:     &report{out: cli.Output{W: &out}},
	}
	source := check.Must(openFile(strings.NewReader(text.String()), isCode))
	err := r.report.finish(io.Discard, r.redeemAll(t.Context(), source))
	return out.String(), err
}

func TestEarlierRowsGetTheUsesOfACode(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		const uses = 20 * window
		var mu sync.Mutex
		left := uint64(uses)
		began := time.Now()

		out, err := redeemRows(t, uses+2, func(entry) (client.Redemption, error) {
			time.Sleep(rand.N(time.Second))
			mu.Lock()
			defer mu.Unlock()

			if left == 0 {
				return client.Redemption{}, &client.Error{Code: client.CodeCodeRedeemed, Detail: "spent"}
			}
			left--
			return client.Redemption{UsesLeft: left}, nil
		})

		check.Equal(t, out, "line 2561: A,2561: code_redeemed: spent\nline 2562: A,2562: code_redeemed: spent\n")
		check.Contains(t, fmt.Sprint(err), "2 rows refused")
		if took := time.Since(began); took > uses/4*time.Second {
			t.Errorf("took %v, want most rows to be in flight together", took)
		}
	})
}

func TestTheLimitOnGuessesOnlyDelaysARow(t *testing.T) {
	for lasts, isFailure := range map[time.Duration]bool{time.Minute: false, time.Hour: true} {
		check.Bubble(t, func(t *testing.T) {
			end := time.Now().Add(lasts)
			_, err := redeemRows(t, 1, func(entry) (client.Redemption, error) {
				if time.Now().Before(end) {
					return client.Redemption{}, &client.Error{Code: client.CodeTooManyGuesses}
				}
				return client.Redemption{}, nil
			})

			check.Equal(t, err != nil, isFailure)
		})
	}
}

func TestAFailureOfTheClusterStopsTheRun(t *testing.T) {
	var sent atomic.Int32
	_, err := redeemRows(t, 10*window, func(e entry) (client.Redemption, error) {
		sent.Add(1)
		switch e.line {
		case 3:
			return client.Redemption{}, client.ErrUnreachable
		case 5:
			return client.Redemption{}, client.ErrOutcomeUnknown
		}
		return client.Redemption{}, nil
	})

	check.Contains(t, fmt.Sprint(err), "stopped at line 3")
	check.Equal(t, errors.Is(err, client.ErrOutcomeUnknown), true)
	check.Equal(t, sent.Load(), window+2)
}

func TestAGroupedCodeAboveTheHeaderIsNoTitle(t *testing.T) {
	const table = "code\treference\n7KQ2M9XW4TBA\t1001\n"
	isNoCode := func(string) bool { return false }

	_, err := openFile(strings.NewReader("482,019,374,650.00\t1000\n"+table), isNoCode)
	check.Contains(t, fmt.Sprint(err), "line 1 could be a row")

	_, err = openFile(strings.NewReader("Total:\t1,374,650.00\n"+table), isNoCode)
	check.NoError(t, err)
}
