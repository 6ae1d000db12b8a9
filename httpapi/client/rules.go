package client

import "time"

// Rule redirects the visitors who meet all its conditions to URL. It needs at least one
// condition. The first rule of a link that applies wins.
type Rule struct {
	URL string `json:"url"`
	// Device is android, ios, mobile, windows, macos, linux, chromeos or desktop.
	Device string `json:"device,omitempty"`
	// Languages must include the visitor's first choice. "de" includes "de-AT", and "zh-Hant"
	// includes "zh-TW".
	Languages []string `json:"languages,omitempty"`
	// Countries must include the visitor's, such as "DE". Only nodes with --geoip know it.
	Countries []string `json:"countries,omitempty"`
	// Query lists parameters that the request must have, unescaped: "name=value", or "name" for
	// any value.
	Query  []string  `json:"query,omitempty"`
	From   time.Time `json:"from,omitzero"`
	Before time.Time `json:"before,omitzero"`
}
