// Package geoip finds the country of an IP address in a file of the MaxMind DB format.
//
// The package copies the file into memory instead of mapping it, because the process would crash if somebody
// overwrote a mapped file. It also decodes all records when it loads the file. So it finds damage early, and
// a lookup allocates no memory.
package geoip

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/oschwald/maxminddb-golang/v2"

	"github.com/kgs-cluster/kgs/fsm"
)

const maxSize = 512 << 20 // bytes

// File is the last valid content of a file. It is safe for concurrent use, but only one
// goroutine may call Reload.
type File struct {
	path    string
	tried   os.FileInfo // of the last content, valid or not
	fault   error       // of that content
	current atomic.Pointer[database]
}

type database struct {
	reader    *maxminddb.Reader
	countries map[uintptr]string // by the offset of the record
}

// Open loads a file.
func Open(path string) (*File, error) {
	f := &File{path: path}
	if _, err := f.Reload(true); err != nil {
		return nil, err
	}
	return f, nil
}

// Country returns the ISO 3166-1 code of an address's country in upper case, or "".
func (f *File) Country(address netip.Addr) string {
	if !address.IsValid() {
		return ""
	}
	db := f.current.Load()
	if result := db.reader.Lookup(address); result.Found() {
		return db.countries[result.Offset()]
	}
	return ""
}

// Built returns the time at which the publisher built the database.
func (f *File) Built() time.Time {
	return time.Unix(int64(f.current.Load().reader.Metadata.BuildEpoch), 0)
}

// Reload loads the file if it has changed, or if always is true. After an error, the old
// content stays in use.
func (f *File) Reload(always bool) (loaded bool, err error) {
	info, err := os.Stat(f.path)
	switch {
	case err != nil:
		return false, err
	case !info.Mode().IsRegular() || info.Size() > maxSize:
		return false, fmt.Errorf("%s: want a regular file of at most %d MiB", f.path, maxSize>>20)
	case !always &&
		os.SameFile(info, f.tried) &&
		info.Size() == f.tried.Size() &&
		info.ModTime().Equal(f.tried.ModTime()):
		return false, f.fault
	}

	data, err := os.ReadFile(f.path)
	if err != nil {
		return false, err
	}

	db, err := parse(data)
	f.tried = info
	f.fault = nil
	if err != nil {
		f.fault = fmt.Errorf("%s: %w; want an unpacked .mmdb file with countries, such as GeoLite2-Country.mmdb", f.path, err)
		return false, f.fault
	}

	f.current.Store(db)
	return true, nil
}

func parse(data []byte) (*database, error) {
	reader, err := maxminddb.OpenBytes(data)
	if err != nil {
		return nil, err
	}

	db, some := &database{reader, map[uintptr]string{}}, ""
	left := 16 * len(data) // a damaged tree that shares its nodes could have 2^128 networks
	for network := range reader.Networks(maxminddb.IncludeNetworksWithoutData()) {
		left--
		if left < 0 || network.Err() != nil {
			return nil, cmp.Or(network.Err(), errors.New("the search tree is damaged"))
		}
		if _, known := db.countries[network.Offset()]; known || !network.Found() {
			continue
		}
		code, err := countryOf(network)
		if err != nil {
			return nil, err
		}
		db.countries[network.Offset()], some = code, cmp.Or(some, code)
	}

	if some == "" {
		return nil, errors.New("no network has a country")
	}
	return db, nil
}

// layouts are the places at which publishers put the code.
var layouts = [][]any{{"country", "iso_code"}, {"country_code"}, {"country"}}

func countryOf(record maxminddb.Result) (string, error) {
	for _, path := range layouts {
		var code string
		if record.DecodePath(&code, path...) == nil {
			if country := fsm.CountryOf(strings.ToUpper(code)); country != 0 {
				return country.String(), nil
			}
		}
	}
	return "", record.Decode(new(any)) // tells a record without a country from a damaged one
}
