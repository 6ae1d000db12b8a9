package strictjson

import (
	"encoding/json"
	"io"
)

// Encode writes v as one line of JSON. It does not escape <, > and &, so URLs remain readable.
func Encode(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return e.Encode(v)
}
