// Package geotest writes small files in the MaxMind DB format.
package geotest

import (
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
)

// Record is a map of strings, numbers and further records.
type Record map[string]any

// Country returns a record as in GeoLite2.
func Country(code string) Record { return Record{"country": Record{"iso_code": code}} }

// File returns a database of networks, such as "192.0.2.0/24", which must not overlap.
func File(networks map[string]Record) []byte {
	var data, file []byte
	nodes := [][2]int{{}} // each half is 0, the number of a node, or the complement of an offset in data
	for _, text := range slices.Sorted(maps.Keys(networks)) {
		network := netip.MustParsePrefix(text)
		zeros := 128 - network.Addr().BitLen() // IPv4 is below ::/96
		address := append(make([]byte, zeros/8), network.Addr().AsSlice()...)
		bit := func(i int) byte { return address[i/8] >> (7 - i%8) & 1 }
		at, last := 0, zeros+network.Bits()-1
		for i := range last {
			if nodes[at][bit(i)] == 0 {
				nodes[at][bit(i)] = len(nodes)
				nodes = append(nodes, [2]int{})
			}
			at = nodes[at][bit(i)]
		}
		nodes[at][bit(last)] = ^len(data)
		data = appendValue(data, networks[text])
	}
	separator := make([]byte, 16)
	for _, node := range nodes {
		for _, half := range node {
			if half == 0 {
				half = len(nodes)
			} else if half < 0 {
				half = len(nodes) + len(separator) + ^half
			}
			file = binary.BigEndian.AppendUint32(file, uint32(half))
		}
	}
	return appendValue(slices.Concat(file, separator, data, []byte("\xab\xcd\xefMaxMind.com")), Record{
		"binary_format_major_version": 2,
		"database_type":               "Test",
		"build_epoch":                 1_800_000_000,
		"ip_version":                  6,
		"node_count":                  len(nodes),
		"record_size":                 32,
	})
}

// appendValue supports sizes up to 28, which fit into one byte with the type.
func appendValue(b []byte, value any) []byte {
	switch v := value.(type) {
	case string:
		b = append(append(b, 2<<5|byte(len(v))), v...)
	case int:
		b = binary.BigEndian.AppendUint32(append(b, 6<<5|4), uint32(v))
	case Record:
		b = append(b, 7<<5|byte(len(v)))
		for _, key := range slices.Sorted(maps.Keys(v)) {
			b = appendValue(appendValue(b, key), v[key])
		}
	}
	return b
}
