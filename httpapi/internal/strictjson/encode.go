package strictjson

import (
	"bytes"
	"encoding/json"
)

// Encode writes v as one line of JSON. It does not escape <, > and &, so URLs remain readable.
func Encode(buf *bytes.Buffer, v any) error {
	e := json.NewEncoder(buf)
	e.SetEscapeHTML(false)
	return e.Encode(v)
}
