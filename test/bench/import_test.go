package bench

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// importedLinks is the number of URLs in a small import.
const importedLinks = 20_000

// importCLI measures the duration of a small import.
func importCLI(b *bench) (measure, error) {
	b.kgs()
	file := filepath.Join(b.t.TempDir(), "urls.txt")
	return func() (sample, error) {
		if err := writeLines(file, importedLinks, b.urls.Next); err != nil {
			return nil, err
		}
		s, err := b.runImport(file, importedLinks)
		return sample{value: importedLinks / s[items]}, err
	}, nil
}

// importKgs needs a cluster that is empty at its first turn. Each turn has new URLs, because kgs would
// recognize the rows of an earlier one.
func importKgs(b *bench) (measure, error) {
	file := filepath.Join(b.t.TempDir(), "urls.txt")
	links := b.fillLinks / b.turns
	return b.profiled("new/import", func() (sample, error) {
		if err := writeLines(file, links, b.urls.Next); err != nil {
			return nil, err
		}
		flushDisks()
		return b.toIdle(func() (sample, error) { return b.runImport(file, links) }, nil)
	}), nil
}

// exportShare is how many times fewer rows an export has than a file of URLs, because each costs more.
const exportShare = 4

// importExport is importKgs for an export of Shlink.
func importExport(b *bench) (measure, error) {
	file := filepath.Join(b.t.TempDir(), "short_urls.csv")
	links := b.fillLinks / exportShare / b.turns
	rows := &export{url: b.urls.Next, random: rand.New(rand.NewPCG(1, 2))}

	return b.profiled("new/import/export", func() (sample, error) {
		if err := rows.write(file, links); err != nil {
			return nil, err
		}
		flushDisks()
		return b.toIdle(func() (sample, error) { return b.runImport(file, links, "--keep-codes") }, nil)
	}), nil
}

// export makes up links with codes, titles, dates, up to three of 200 tags, and mostly with visits.
type export struct {
	url    func() string
	random *rand.Rand
	rows   uint64 // so far
}

// write writes a file with the next rows.
func (e *export) write(path string, rows int) error {
	var content bytes.Buffer
	table := csv.NewWriter(&content)
	table.Write([]string{"createdAt", "shortCode", "shortUrl", "longUrl", "title", "tags", "visits"})

	for range rows {
		e.rows++
		created := time.Unix(1_500_000_000+int64(e.rows), 0).UTC().Format(time.RFC3339)
		title := fmt.Sprintf("Spring offer %d, for our customers", e.random.Uint32())
		visits := []int{0, 1 + e.random.IntN(20), 1 + e.random.IntN(5000)}[e.random.IntN(3)]

		var tags []string
		for range e.random.IntN(4) {
			tags = append(tags, fmt.Sprint("tag-", int(200*math.Pow(e.random.Float64(), 3))))
		}

		code := codeOf(e.rows)
		table.Write([]string{created, code, "https://go.example/" + code, e.url(), title, strings.Join(tags, "|"), strconv.Itoa(visits)})
	}

	table.Flush() // a Buffer returns no errors
	return os.WriteFile(path, content.Bytes(), 0o600)
}

// codeOf returns another code for each number. It is also a key of the default key space, which is the
// most expensive kind of alias.
func codeOf(n uint64) string {
	const codes = 62 * 62 * 62 * 62 * 62 * 62
	const factor = 35_104_476_159 // coprime to 62

	digits := new(big.Int).SetUint64(n * factor % codes).Text(62)
	return strings.Repeat("0", 6-len(digits)) + digits
}

// runImport runs kgs links import of the same build as the nodes.
func (b *bench) runImport(file string, links int, flags ...string) (sample, error) {
	binary := cmp.Or(b.layout.Binary, proc.Binary(b.t))
	loader := exec.CommandContext(b.ctx, binary, "links", "import", file, "--addr", b.leader().Addrs[0])
	loader.Args = append(loader.Args, flags...)
	var created lineCounter
	loader.Stdout = &created

	s, err := b.runLoader(loader, links)
	if err == nil && int(created) != links {
		return nil, fmt.Errorf("kgs links import printed %d links for %d rows", created, links)
	}
	return s, err
}

type lineCounter int

func (n *lineCounter) Write(text []byte) (int, error) {
	*n += lineCounter(bytes.Count(text, []byte("\n")))
	return len(text), nil
}

// importPostgres copies a file of links in one transaction. That also stores an id of the file, so a retry
// cannot import it twice.
func importPostgres(b *bench) (measure, error) {
	at, err := b.postgresTrio()
	if err != nil {
		return nil, err
	}
	bin, err := postgresBin()
	if err != nil {
		return nil, err
	}

	file := filepath.Join(b.t.TempDir(), "links.txt")
	used := map[string]bool{} // a collision would end the COPY
	err = writeLines(file, b.fillLinks, func() string {
		key := randomKey()
		for used[key] {
			key = randomKey()
		}
		used[key] = true
		return copyLine(key, b.urls.Next())
	})

	return b.onEmptyTables(at, func() (sample, error) {
		loader := exec.CommandContext(b.ctx, filepath.Join(bin, "psql"), "-X", "-d", at,
			"--single-transaction", "-v", "ON_ERROR_STOP=1",
			"-c", `INSERT INTO requests (id) VALUES ('links.txt')`,
			"-c", `\copy links (key, url) FROM '`+file+`'`)
		return b.runLoader(loader, b.fillLinks)
	}), err
}

// runLoader measures a program that creates so many links. Its own CPU time counts in the total, because
// the user of an import pays for it too.
func (b *bench) runLoader(loader *exec.Cmd, links int) (sample, error) {
	stderr := &proc.Output{}
	loader.Stderr = stderr

	meter := startServerMeter(b.measured...)
	began := time.Now()
	if err := loader.Run(); err != nil {
		return nil, fmt.Errorf("%s: %w: %.500s", loader, err, stderr)
	}
	elapsed := time.Since(began).Seconds()
	total, busiest := meter.used()
	total += loader.ProcessState.UserTime() + loader.ProcessState.SystemTime()

	count := float64(links)
	return sample{
		rate:       count / elapsed,
		items:      count / elapsed,
		succeeded:  count,
		serverCPU:  1e6 * total.Seconds() / count,
		busiestCPU: 1e6 * busiest.Seconds() / count,
	}, nil
}
