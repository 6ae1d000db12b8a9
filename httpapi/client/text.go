package client

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"unicode/utf8"
)

// checkText returns an error if request contains a string that is not UTF-8. body is the JSON encoding of request. The
// error is the one that a node sends for invalid UTF-8.
//
// The client must check this itself, because encoding/json replaces each invalid byte with U+FFFD before the node can
// see it. For example, two different binary order ids could become the same reference, and both orders would then share
// one use of a voucher code.
func checkText(request any, body []byte) *Error {
	if !bytes.Contains(body, []byte(`\ufffd`)) && !bytes.Contains(body, []byte("\ufffd")) {
		return nil
	}

	field, found := findInvalidText(reflect.ValueOf(request), "the request")
	if !found {
		return nil
	}
	return &Error{
		Status: http.StatusBadRequest,
		Code:   CodeInvalidRequest,
		Title:  "Invalid request",
		Detail: fmt.Sprintf("%s is not valid UTF-8: convert the text to UTF-8, or encode binary data, for example in hex", field),
	}
}

// findInvalidText returns the JSON name of the first field in v that is not UTF-8. name is the name of v.
func findInvalidText(v reflect.Value, name string) (field string, found bool) {
	switch v.Kind() {
	case reflect.String:
		return name, !utf8.ValidString(v.String())
	case reflect.Pointer, reflect.Interface:
		return findInvalidText(v.Elem(), name)
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && !found; i++ {
			field, found = findInvalidText(v.Index(i), name)
		}
	case reflect.Map:
		for entry := v.MapRange(); !found && entry.Next(); {
			field, found = findInvalidText(entry.Key(), name)
			if !found {
				field, found = findInvalidText(entry.Value(), name)
			}
		}
	case reflect.Struct:
		for i := 0; i < v.NumField() && !found; i++ {
			declared := v.Type().Field(i)
			tag, _, _ := strings.Cut(declared.Tag.Get("json"), ",")
			if tag != "-" && (declared.IsExported() || declared.Anonymous) {
				field, found = findInvalidText(v.Field(i), cmp.Or(tag, name))
			}
		}
	}
	return field, found
}
