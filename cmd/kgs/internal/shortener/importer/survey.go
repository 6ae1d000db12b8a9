package importer

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
)

// previewStore is a linkStore that changes nothing.
type previewStore struct{ *client.Client }

func (p previewStore) CreateLinks(ctx context.Context, links []client.NewLink, _ ...client.Option) ([]client.BatchResult, error) {
	return p.PreviewLinks(ctx, links)
}

func (previewStore) UpdateLink(context.Context, string, client.LinkChange, ...client.Option) (client.Link, error) {
	return client.Link{}, nil
}

func (previewStore) ChangeLinks(_ context.Context, changes []client.KeyedChange, _ ...client.Option) ([]client.BatchResult, error) {
	return slices.Repeat([]client.BatchResult{{Link: &client.Link{}}}, len(changes)), nil
}

// survey is what a run would do. A question shows it.
type survey struct {
	created, overwritten, differing, refused sample
	unchanged                                int
	changes                                  changes
}

// sample counts links, and keeps the names of the first ones.
type sample struct {
	count int
	first []string
}

// sampleSize is how many links a sample names.
const sampleSize = 5

func (s *sample) add(name string) {
	s.count++
	if len(s.first) < sampleSize {
		s.first = append(s.first, display.Printable(name))
	}
}

// print writes a line such as "2 links come back: jobs, menu", unless the sample is empty.
func (s sample) print(w io.Writer, what string) {
	if s.count == 0 {
		return
	}

	names := strings.Join(s.first, ", ")
	if s.count > len(s.first) {
		names += ", ..."
	}
	fmt.Fprintf(w, "%s %s: %s\n", display.Plural(s.count, "link"), what, names)
}

// survey runs the rows against a previewStore, and counts the results. It fails if one is unknown.
func (im *importer) survey(ctx context.Context, rows rowSource, bar display.Progress, position func() int64) (survey, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer bar.Clear()

	var s survey
	run := im.start(ctx, rows, position)
	for b := range run.batches {
		<-b.done
		if err := s.add(b); err != nil {
			return s, err
		}
		bar.Set(b.read, "comparing")
	}

	if err := context.Cause(ctx); err != nil {
		return s, err
	}
	return s, run.readErr
}

func (s *survey) add(b *batch) error {
	if b.err != nil {
		return b.err
	}

	for i, row := range b.rows {
		if row.Fault != nil {
			s.refused.add(nameOf(row))
			continue
		}

		result := b.results[i]
		_, differs := result.err.(differsError)
		switch {
		case result.unresolved:
			return result.err
		case differs:
			s.differing.add(nameOf(row))
		case result.err != nil:
			s.refused.add(nameOf(row))
		case result.overwritten != nil:
			s.overwritten.add(nameOf(row) + " (" + strings.Join(result.overwritten, ", ") + ")")
			s.changes.add(nameOf(row), result)
		case result.existed:
			s.unchanged++
		default:
			s.created.add(nameOf(row))
		}
	}
	return nil
}

// nameOf returns the KEY or DOMAIN/KEY of a row, or its line if it has no key.
func nameOf(row linkfile.Row) string {
	if row.Link.Alias == "" {
		return fmt.Sprint("in line ", row.Line)
	}
	return client.Link{Domain: row.Link.Domain, Key: row.Link.Alias}.Name()
}
