package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/load"
	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/test/untidy"
)

// rowAPI is a fake node that records the valid rows that it gets.
type rowAPI struct {
	url string

	mu      sync.Mutex
	applied []string
}

var (
	rowURL     = regexp.MustCompile(`^https?://\S+$`)
	rowAlias   = regexp.MustCompile(`^([\w-]+(\.[\w-]+)*)?$`)
	rowVoucher = regexp.MustCompile(`^[0-9A-Z]{12}$`)
	rowPIN     = regexp.MustCompile(`^\d{7}$`)
)

func newRowAPI(t *testing.T) *rowAPI {
	a := &rowAPI{}
	a.url = clitest.API(t, map[string]http.HandlerFunc{
		"/":                            clitest.Answer(200, `{"role":"admin"}`),
		"GET /v1/keyspaces/pins":       clitest.Answer(200, `{"name":"pins","alphabet":"0123456789","length":7}`),
		"POST /v1/links/batch":         a.createLinks,
		"POST /v1/links/batch/preview": previewLinks,
		"POST /v1/codes/":              a.redeem,
		"POST /v1/keys/exclude":        a.exclude,
	})
	return a
}

func (a *rowAPI) apply(row string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.applied = append(a.applied, row)
}

func (a *rowAPI) createLinks(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	w.Header().Set("Content-Type", "application/x-ndjson")
	for i, line := range slices.Collect(bytes.Lines(body)) {
		var link client.NewLink
		json.Unmarshal(line, &link)
		json.Unmarshal(line, &link.History)
		if !rowURL.MatchString(link.URL) || !rowAlias.MatchString(link.Alias) {
			fmt.Fprintf(w, `{"status":400,"code":"invalid_request","line":%d}`+"\n", i+1)
			continue
		}

		a.apply(untidy.Describe(link))
		fmt.Fprintf(w, `{"key":"k","url":%q,"created_at":"2100-01-01T00:00:00Z"}`+"\n", link.URL)
	}
}

// previewLinks answers that no link exists.
func previewLinks(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	w.Header().Set("Content-Type", "application/x-ndjson")
	for range bytes.Lines(body) {
		io.WriteString(w, `{"key":"k"}`+"\n")
	}
}

func (a *rowAPI) redeem(w http.ResponseWriter, r *http.Request) {
	var request struct{ Code, Reference string }
	json.NewDecoder(r.Body).Decode(&request)

	isCode := rowVoucher.MatchString(request.Code)
	switch isVerify := strings.HasSuffix(r.URL.Path, "/verify"); {
	case isVerify && isCode:
		io.WriteString(w, `{"state":"valid"}`)
	case isVerify:
		io.WriteString(w, `{"state":"mistyped"}`)
	case isCode:
		a.apply(request.Code + " " + request.Reference)
		io.WriteString(w, `{}`)
	default:
		clitest.Answer(422, `{"status":422,"code":"code_mistyped"}`)(w, r)
	}
}

func (a *rowAPI) exclude(w http.ResponseWriter, r *http.Request) {
	var request struct {
		Keys []string
		client.ExcludeOptions
	}
	json.NewDecoder(r.Body).Decode(&request)

	var result client.Exclusion
	for i, key := range request.Keys {
		if !rowPIN.MatchString(key) {
			result.Invalid++
			result.InvalidExamples = append(result.InvalidExamples, client.InvalidKey{Index: i, Key: key})
			continue
		}

		result.New++
		if !request.DryRun {
			a.apply(key)
		}
	}
	json.NewEncoder(w).Encode(result)
}

// checkUntidyInput gives a command untidy files as its standard input.
func checkUntidyInput(t *testing.T, command string, draw func(*rapid.T) untidy.Table) {
	api := newRowAPI(t)
	args := append(strings.Fields(command), "--addr", api.url)

	rapid.Check(t, func(t *rapid.T) {
		untidy.Check(t, draw(t), func(file string) (got untidy.Outcome) {
			result := kgs.RunContext(t.Context(), file, args...)
			if result.Code != cli.ExitOK {
				got.Failure = result.Stdout + result.Stderr
			}

			api.mu.Lock()
			defer api.mu.Unlock()
			got.Applied, api.applied = api.applied, nil
			return got
		})
	})
}

func TestUntidyFileToImport(t *testing.T) {
	checkUntidyInput(t, "links import -", func(t *rapid.T) untidy.Table { return untidy.Links(t, false) })
}

func TestUntidyFileToRestore(t *testing.T) {
	checkUntidyInput(t, "links restore - --all --yes", func(t *rapid.T) untidy.Table { return untidy.Links(t, true) })
}

func TestUntidyFileToRedeem(t *testing.T) {
	checkUntidyInput(t, "codes redeem --from-file - --keyspace gifts", func(t *rapid.T) untidy.Table {
		table := untidy.Table{
			Header:  rapid.SampledFrom([][]string{{"code", "reference"}, {"Code", "Order ID"}, {"code", "reference", "buyer"}}).Draw(t, "header"),
			Numbers: []int{0, 1},
			Guarded: []int{0, 1},
			Renamed: map[string]string{"reference": "date", "Order ID": "Amount"},
			Sample:  "7KQ2M9XW4TBZ",
			IsJSON:  rapid.SampledFrom([]bool{false, false, false, true}).Draw(t, "JSON"),
		}
		if len(table.Header) > 2 {
			table.Notes = []int{2}
		}

		for i := range rapid.IntRange(1, 9).Draw(t, "rows") {
			code := rapid.SampledFrom([]string{"7KQ2M9XW4TBA", "QWERTZXCVBNM", "482019374650"}).Draw(t, "code")[:11] + string(rune('0'+i))
			if rapid.Bool().Draw(t, "ends with a letter") {
				code = code[:11] + string(rune('A'+i))
			}
			reference := rapid.SampledFrom([]string{"order-17", "1001", "100000", "123456789012", "ann@shop.example", "Müller", `TV 55"`}).Draw(t, "reference")

			row := []string{code, reference, "Ann"}[:len(table.Header)]
			if table.IsJSON {
				reference = rapid.SampledFrom([]string{reference, "1001.0", "'0123"}).Draw(t, "text")
				row = []string{fmt.Sprintf(`{"code":%q,"reference":%q}`, code, reference)}
			}
			table.Rows = append(table.Rows, row)
			table.Want = append(table.Want, code+" "+reference)
		}
		return table
	})
}

func TestUntidyFileToExclude(t *testing.T) {
	checkUntidyInput(t, "keys exclude - --keyspace pins", func(t *rapid.T) untidy.Table {
		table := untidy.Table{
			Header:  rapid.SampledFrom([][]string{{"pin"}, {"order_no", "name"}, {"order_no", "name", "total"}}).Draw(t, "header"),
			Numbers: []int{0},
			Guarded: []int{0},
		}
		if len(table.Header) > 1 {
			table.Notes = []int{1}
		}

		for _, n := range rapid.SliceOfNDistinct(rapid.IntRange(1_000_000, 9_999_999), 1, 9, rapid.ID).Draw(t, "keys") {
			name := rapid.SampledFrom([]string{"Ann", "Müller", "Bo, Jr."}).Draw(t, "name")
			table.Rows = append(table.Rows, []string{fmt.Sprint(n), name, "9.90"}[:len(table.Header)])
			table.Want = append(table.Want, fmt.Sprint(n))
		}
		return table
	})
}

func TestUntidyBlocklist(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var table untidy.Table
		table.Want = rapid.SliceOfN(rapid.SampledFrom([]string{"darn", "heck", "ass", "blöd", "1488", "drat-it"}), 1, 9).Draw(t, "words")
		table.Rows = slices.Collect(slices.Chunk(table.Want, 1))

		untidy.Check(t, table, func(file string) untidy.Outcome {
			words, err := rowfile.Words(strings.NewReader(file))
			if err != nil {
				return untidy.Outcome{Failure: err.Error()}
			}
			return untidy.Outcome{Applied: words}
		})
	})
}

func TestUntidyURLsOfABenchmark(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		table := untidy.Table{Header: rapid.SampledFrom([][]string{{"url"}, {"url", "title"}}).Draw(t, "header")}
		for i := range rapid.IntRange(1, 9).Draw(t, "rows") {
			url := fmt.Sprint("https://shop.example/", i)
			table.Rows = append(table.Rows, []string{url, "Café"}[:len(table.Header)])
			table.Want = append(table.Want, url)
		}

		untidy.Check(t, table, func(file string) (got untidy.Outcome) {
			urls, err := load.ReadURLs(strings.NewReader(file))
			if err != nil {
				return untidy.Outcome{Failure: err.Error()}
			}
			for url := urls.Next(); !strings.HasSuffix(url, "n=1"); url = urls.Next() { // then they repeat
				got.Applied = append(got.Applied, url)
			}
			return got
		})
	})
}
