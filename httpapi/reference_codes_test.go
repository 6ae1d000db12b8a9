package httpapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/test/support/reference"
)

const clientCodesIntro = `package client

// The values of [Error.Code], for [HasCode]. Their meanings never change, but newer nodes may
// send further codes. The page /docs of a node explains them and lists the codes of each
// request.
const (`

// clientCodeGroups sorts the codes by what their status means for a client.
var clientCodeGroups = []struct {
	meaning  string
	statuses []int
}{
	{"The request is invalid.", []int{400, 405, 406, 408, 413, 415, 422, 501}},
	{"The client may not send this request.", []int{401, 403}},
	{"Something does not exist, or no longer does.", []int{404, 410}},
	{"The request conflicts with the cluster's state.", []int{409, 507}},
	{"Nothing happened, and the request may succeed later.", []int{429, 503}},
	{"The identity provider has failed.", []int{502}},
	{"The request did not finish. A mutation may have taken effect.", []int{500, 504}},
}

// The Go client does not import the server, so its constants are generated from the kinds.
func TestReferenceOfClientCodes(t *testing.T) {
	constants := map[int]string{}
	for _, k := range problem.Kinds {
		constants[k.Status] += fmt.Sprintf("%s = %q\n", clientConstant(k.Code), k.Code)
	}

	source := clientCodesIntro
	for _, group := range clientCodeGroups {
		source += "\n// " + group.meaning + "\n"
		for _, status := range group.statuses {
			source += constants[status]
			delete(constants, status)
		}
	}

	for status := range constants {
		t.Fatalf("the status %d is in no group, want it in clientCodeGroups", status)
	}
	reference.CheckGo(t, "client/error_codes.go", source+")\n")
}

// clientConstant returns the Go name of a code, such as CodeInvalidURL for invalid_url.
func clientConstant(code string) string {
	name := "Code"
	for word := range strings.SplitSeq(code, "_") {
		if word == "url" {
			name += "URL"
		} else {
			name += strings.ToUpper(word[:1]) + word[1:]
		}
	}
	return name
}
