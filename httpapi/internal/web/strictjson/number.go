package strictjson

import (
	"encoding/json"
	"math/big"
	"reflect"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

// shortNumber matches the numbers of JSON that are cheap to convert exactly.
var shortNumber = lazy.Regexp(`^-?(0|[1-9]\d{0,39})(\.\d{1,40})?([eE][+-]?\d{1,3})?$`)

// asInteger rewrites a whole number such as 10.0 or 1.0E7 as plain digits, the only form that encoding/json reads into
// an integer. Libraries that keep all numbers as floats write whole numbers like that, and JSON Schema counts them as
// integers. ok is false if raw is not a whole number.
func asInteger(raw json.RawMessage) (integer json.RawMessage, ok bool) {
	if !shortNumber().Match(raw) {
		return nil, false
	}

	number, ok := new(big.Rat).SetString(string(raw))
	if !ok || !number.IsInt() {
		return nil, false
	}
	return number.Num().Append(nil, 10), true
}

// isInteger reports whether the field stores an integer.
func (f Field) isInteger() bool {
	into := reflect.TypeOf(f.Into)
	for into.Kind() == reflect.Pointer {
		into = into.Elem()
	}

	value := reflect.Zero(into)
	return value.CanInt() || value.CanUint()
}
