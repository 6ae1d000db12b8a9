package visittable

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Days and Hours are the numbers of periods, up to the current one, whose visits are kept.
const (
	Days  = 400
	Hours = 8 * 24
)

// Country is a two-letter code of ISO 3166-1 as a number. 0 is an unknown country. The values
// are stored.
type Country uint32

const lastCountry = 26 * 26

// CountryOf returns the country with a code in upper case, or 0.
func CountryOf(code string) Country {
	if len(code) != 2 || code[0]-'A' >= 26 || code[1]-'A' >= 26 {
		return 0
	}
	return 1 + 26*Country(code[0]-'A') + Country(code[1]-'A')
}

// String returns the code, or "" for an unknown country.
func (c Country) String() string {
	if !c.known() {
		return ""
	}
	return countryCodes[2*c-2 : 2*c]
}

// countryCodes has all codes in a row, so that String does not allocate.
var countryCodes = func() string {
	var codes []byte
	for c := range lastCountry {
		codes = append(codes, 'A'+byte(c/26), 'A'+byte(c%26))
	}
	return string(codes)
}()

func (c Country) known() bool { return c > 0 && c <= lastCountry }

// AddCountry adds visits from a country, unless it is unknown.
func AddCountry(to *pb.Visits, c Country, count uint64) {
	if c.known() {
		countriesOf(to).add(uint32(c), count)
	}
}

// histogram is a pair of fields of a pb.Visits: ascending keys, and a count for each.
type histogram struct {
	keys   *[]uint32
	counts *[]uint64
}

func daysOf(v *pb.Visits) histogram      { return histogram{&v.Days, &v.Counts} }
func hoursOf(v *pb.Visits) histogram     { return histogram{&v.Hours, &v.HourCounts} }
func countriesOf(v *pb.Visits) histogram { return histogram{&v.Countries, &v.CountryCounts} }

func histogramsOf(v *pb.Visits) [3]histogram {
	return [...]histogram{daysOf(v), hoursOf(v), countriesOf(v)}
}

// all yields keys and counts. A malformed command may have more of one than of the other.
func (h histogram) all(yield func(uint32, uint64) bool) {
	for i := range min(len(*h.keys), len(*h.counts)) {
		if !yield((*h.keys)[i], (*h.counts)[i]) {
			return
		}
	}
}

func (h histogram) valid() bool { return len(*h.keys) == len(*h.counts) && slices.IsSorted(*h.keys) }

// add removes a key whose count becomes 0.
func (h histogram) add(key uint32, count uint64) {
	at, found := len(*h.keys), false
	if at > 0 && key <= (*h.keys)[at-1] {
		at, found = slices.BinarySearch(*h.keys, key)
	}
	if !found {
		*h.keys, *h.counts = slices.Insert(*h.keys, at, key), slices.Insert(*h.counts, at, 0)
	}

	(*h.counts)[at] += count
	if (*h.counts)[at] == 0 {
		*h.keys, *h.counts = slices.Delete(*h.keys, at, at+1), slices.Delete(*h.counts, at, at+1)
	}
}

// trim drops the keys below the given first key. If more than the given maximum remain, it keeps the highest ones.
func (h histogram) trim(first uint32, most int) {
	at, _ := slices.BinarySearch(*h.keys, first)
	at = max(at, len(*h.keys)-most)
	*h.keys, *h.counts = (*h.keys)[at:], (*h.counts)[at:]
}

// moveTo moves the keys before end to an empty histogram.
func (h histogram) moveTo(to histogram, end uint32) {
	at, _ := slices.BinarySearch(*h.keys, end)
	*to.keys, *to.counts = (*h.keys)[:at:at], (*h.counts)[:at:at]
	*h.keys, *h.counts = (*h.keys)[at:], (*h.counts)[at:]
}

// expireHours drops the hourly counts of visits that are too old to keep. Two precautions protect the counts
// against a wrong clock:
//
//   - The age of a count is measured against Txn.DueBy, a reading of the clock that is at least an hour old. So a
//     clock that is briefly ahead deletes nothing.
//   - A row has room for twice as many hourly counts as it needs. So if a wrong clock has recorded visits in the
//     future, their counts do not push out the real ones.
func (l *Ledger) expireHours(v *pb.Visits) {
	hoursOf(v).trim(uint32(max(0, l.tx.State.DueBy/time.Hour.Milliseconds()-Hours)), 2*Hours)
}

// A tally is the part of a pb.Visits whose counts are exact: the totals, and the counts by day, hour and country.
// Because they are exact, a tally can be added to a sum, and later subtracted again. A tally can also describe a
// decrease. Its counts are unsigned, so a negative count is stored in two's complement, and the addition wraps
// around.
//
// An encoded tally is a sequence of varints. To add encoded tallies, concatenate them: the decoder sums them up.

// The signs for addTally.
const plus, minus uint64 = 1, 1<<64 - 1

func addTally(to, add *pb.Visits, sign uint64) {
	to.Visits += sign * add.Visits
	to.Bots += sign * add.Bots
	for day, count := range daysOf(add).all {
		daysOf(to).add(day, sign*count)
	}
	addHoursAndCountries(to, add, sign)
}

func addHoursAndCountries(to, add *pb.Visits, sign uint64) {
	for hour, count := range hoursOf(add).all {
		hoursOf(to).add(hour, sign*count)
	}
	for country, count := range countriesOf(add).all {
		AddCountry(to, Country(country), sign*count)
	}
}

func appendTally(b []byte, v *pb.Visits) []byte {
	b = binary.AppendVarint(binary.AppendVarint(b, int64(v.Visits)), int64(v.Bots))
	for _, h := range histogramsOf(v) {
		b = binary.AppendVarint(b, int64(len(*h.keys)))
		var last uint32
		for key, count := range h.all {
			b, last = binary.AppendVarint(binary.AppendVarint(b, int64(key-last)), int64(count)), key
		}
	}
	return b
}

var errTally = fmt.Errorf("%w: a sum of visits is cut off", schema.ErrDamaged)

// addEncoded adds any number of encoded tallies.
func addEncoded(to *pb.Visits, b []byte) (err error) {
	for len(b) > 0 && err == nil {
		b, err = addRow(to, b)
	}
	return err
}

// addRow adds the tally at the start of a row, if there is one, and returns the timeline that
// follows it.
func addRow(to *pb.Visits, b []byte) (rest []byte, err error) {
	next := func() uint64 {
		value, n := binary.Varint(b)
		if n <= 0 {
			n, err = len(b), errTally
		}
		b = b[n:]
		return uint64(value)
	}
	if len(b) > 0 {
		to.Visits += next()
		to.Bots += next()
		for _, h := range histogramsOf(to) {
			for left, key := next(), uint32(0); left > 0 && err == nil; left-- {
				key += uint32(next())
				h.add(key, next())
			}
		}
	}

	return b, err
}
