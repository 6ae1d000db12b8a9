package process

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// plainAPI sends JSON to one node. The Go client would not do: it need not support older releases, and it
// does not return an answer as the node has sent it.
type plainAPI struct {
	t     *testing.T
	url   string
	token string
}

var plainHTTP = &http.Client{Timeout: patience}

// send sends one request, such as "GET /v1/links/sale". Any goroutine may call it.
func (a plainAPI) send(route, body string) (status int, answer json.RawMessage, err error) {
	method, path, _ := strings.Cut(route, " ")
	request := check.Must(http.NewRequestWithContext(a.t.Context(), method, a.url+path, strings.NewReader(body)))
	request.Header.Set("Content-Type", "application/json")
	if a.token != "" {
		request.Header.Set("X-Api-Key", a.token)
	}

	response, err := plainHTTP.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	answer, err = io.ReadAll(response.Body)
	return response.StatusCode, answer, err
}

// ask repeats a request while the node is unavailable, for example during an election.
func (a plainAPI) ask(route, body string) (status int, answer json.RawMessage) {
	a.t.Helper()
	proc.Until(a.t, patience, func() (bool, string) {
		var err error
		status, answer, err = a.send(route, body)
		return err == nil && status <= http.StatusInternalServerError, fmt.Sprintf("%s: %d %s %v", route, status, answer, err)
	})
	return status, answer
}

// must is ask for a request that must succeed.
func (a plainAPI) must(route, body string) json.RawMessage {
	a.t.Helper()
	status, answer := a.ask(route, body)
	if status >= http.StatusMultipleChoices {
		a.t.Fatalf("%s %s: %d %s", route, body, status, answer)
	}
	return answer
}

func decodeAnswer[T any](answer json.RawMessage) T {
	var value T
	err := json.Unmarshal(answer, &value)
	return check.Must(value, err)
}
