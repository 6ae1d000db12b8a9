package bench

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"hash/fnv"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// migration makes up the links that an old shortener would export after five years, oldest first. All
// migrations of the same size have the same links.
type migration struct {
	size    int // links in all files together
	random  *rand.Rand
	codes   map[string]bool // used so far
	written inventory
}

func newMigration(size int) *migration {
	return &migration{
		size:   size,
		random: rand.New(rand.NewPCG(1, 2)),
		codes:  make(map[string]bool, size),
	}
}

// migratedLink is a row of a migration.
type migratedLink struct {
	code    string
	url     string
	tags    []string
	visits  int
	created time.Time
}

// write writes the next links as CSV. tagFormat turns the list a,b into the notation of the file's reader.
func (m *migration) write(path string, links int, tagFormat string) error {
	var content bytes.Buffer
	table := csv.NewWriter(&content)
	table.Write([]string{"alias", "url", "tags", "visits", "created_at"})

	for range links {
		link := m.next()
		tags := fmt.Sprintf(tagFormat, strings.Join(link.tags, ","))
		table.Write([]string{link.code, link.url, tags, strconv.Itoa(link.visits), link.created.Format(time.RFC3339)})
	}

	table.Flush() // a Buffer returns no errors
	return os.WriteFile(path, content.Bytes(), 0o600)
}

func (m *migration) isComplete() bool { return m.written.links == m.size }

func (m *migration) next() migratedLink {
	const period = 5 * 365 * 24 * time.Hour
	first := time.Date(2021, time.January, 1, 0, 0, 0, 0, time.UTC)

	n := m.written.links
	link := migratedLink{
		code:    m.newCode(),
		url:     fmt.Sprintf("https://shop%d.example.com/p/%x?utm_source=mail&id=%d", m.random.IntN(300), m.random.Uint64N(1<<48), n),
		tags:    m.tags(n),
		visits:  m.visits(),
		created: first.Add(period / time.Duration(m.size) * time.Duration(n)).Truncate(time.Second),
	}
	m.written.add(link)
	return link
}

// newCode returns six random characters. Such a code is also a key of the default key space, which is the
// most expensive kind of alias.
func (m *migration) newCode() string {
	const base62 = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

	for {
		var chars [6]byte
		for i := range chars {
			chars[i] = base62[m.random.IntN(len(base62))]
		}

		code := string(chars[:])
		if !m.codes[code] {
			m.codes[code] = true
			return code
		}
	}
}

// tags returns the tags of link number n. Four in five links belong to one of 20 teams, a few of which have
// most links. Half belong to one of three current campaigns, each of which gets about 200 links.
func (m *migration) tags(n int) (tags []string) {
	if m.random.Float64() < 0.8 {
		tags = append(tags, fmt.Sprint("team-", m.pareto(1)%20))
	}
	if m.random.Float64() < 0.5 {
		tags = append(tags, fmt.Sprint("campaign-", n/400+m.random.IntN(3)))
	}
	return tags
}

// visits returns 0 for a third of the links. Most others have a few visits, and some have very many.
func (m *migration) visits() int {
	if m.random.IntN(3) == 0 {
		return 0
	}
	return m.pareto(0.7)
}

// pareto draws a number from 1 to a million. A smaller shape makes large numbers more likely.
func (m *migration) pareto(shape float64) int {
	return int(min(math.Exp(m.random.ExpFloat64()/shape), 1e6))
}

// inventory sums up links, in any order. It shows whether a product holds exactly the links of a file.
type inventory struct {
	links    int
	tags     int
	visits   int
	checksum uint64 // of all fields
}

func (i *inventory) add(link migratedLink) {
	hash := fnv.New64a()
	fmt.Fprintln(hash, link.code, link.url, slices.Sorted(slices.Values(link.tags)), link.visits, link.created.Unix())

	i.links++
	i.tags += len(link.tags)
	i.visits += link.visits
	i.checksum += hash.Sum64()
}

// verify returns an error unless a product has stored the links that were written.
func (m *migration) verify(product string, stored inventory) error {
	if stored != m.written {
		return fmt.Errorf("after the import, %s holds %+v, want %+v", product, stored, m.written)
	}
	return nil
}

func TestVerifyNoticesEachWrongField(t *testing.T) {
	storedWith := func(change func(*migratedLink)) error {
		m := newMigration(10)
		var stored inventory
		for !m.isComplete() {
			link := m.next()
			change(&link)
			stored.add(link)
		}
		return m.verify("the product", stored)
	}

	check.NoError(t, storedWith(func(l *migratedLink) { slices.Reverse(l.tags) }))

	for field, change := range map[string]func(*migratedLink){
		"code":    func(l *migratedLink) { l.code = strings.ToLower(l.code) },
		"url":     func(l *migratedLink) { l.url += "/" },
		"tags":    func(l *migratedLink) { clear(l.tags) },
		"visits":  func(l *migratedLink) { l.visits = 0 },
		"created": func(l *migratedLink) { l.created = l.created.Add(time.Second) },
	} {
		if storedWith(change) == nil {
			t.Errorf("verify accepts links with a wrong field %s", field)
		}
	}
}
