package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"
)

var errNotConfirmed = errors.New("nothing was restored")

// interactive reports whether a person runs the command. Any redirection, or JSON output, indicates a script.
func (s *session) interactive() bool {
	stdin, ok := s.cmd.InOrStdin().(*os.File)
	return ok && terminalOf(stdin).is && terminalOf(s.cmd.OutOrStdout()).is && terminalOf(s.cmd.ErrOrStderr()).is && !s.out.json
}

// confirmRestore says what a restore discards, and returns an error unless the user agrees.
func (s *session) confirmRestore(ctx context.Context, f *clientFlags, backup snapshotInfo) error {
	asking, cancel := context.WithTimeout(ctx, confirmLookup)
	defer cancel()
	status, err := s.ClusterStatus(asking)
	if err != nil {
		return err
	}
	w := s.cmd.ErrOrStderr()
	fmt.Fprintf(w, "The backup is of cluster %s at %s, and has %s.\n", backup.ClusterID, when(backup.Time), plural(int(backup.Links), "link"))
	for _, addr := range f.addrs {
		if links, ok := f.countLinks(asking, addr); ok {
			fmt.Fprintf(w, "Cluster %s has %s now.\n", status.ClusterID, plural(links, "link"))
			break
		}
	}
	fmt.Fprintf(w, `A restore discards all links, changes and visits that are not in the backup, and brings back
links that were deleted since. Keys that were taken but not used become invalid.
To keep the current links, run 'kgs snapshot save' first.
Restore cluster %s? [y/N] `, status.ClusterID)
	if !readYes(ctx, s.cmd.InOrStdin()) {
		return local(errNotConfirmed)
	}
	return nil
}

// confirmLookup limits the requests for the facts in the question.
const confirmLookup = 15 * time.Second

// readYes reads a line and reports whether it is y or yes. Ctrl-C ends ctx, but not a read from a terminal.
func readYes(ctx context.Context, r io.Reader) bool {
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(r).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case line := <-answer:
		return line == "y" || line == "yes"
	case <-ctx.Done():
		return false
	}
}

// countLinks reads the number of links from the metrics of a node. The API can only count them page by page.
func (f *clientFlags) countLinks(ctx context.Context, addr string) (links int, ok bool) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimRight(addr, "/")+"/metrics", nil)
	if err != nil {
		return 0, false
	}
	if f.token != "" {
		request.Header.Set("Authorization", "Bearer "+f.token)
	}
	response, err := f.web().Do(request)
	if err != nil {
		return 0, false
	}
	defer response.Body.Close()
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		if value, found := strings.CutPrefix(lines.Text(), "kgs_links "); found {
			n, err := strconv.ParseFloat(value, 64)
			return int(n), err == nil
		}
	}
	return 0, false
}
