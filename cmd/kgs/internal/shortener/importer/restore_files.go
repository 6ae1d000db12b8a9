package importer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/shortener/linkfile"
)

// savedFile is a backup or an export. A restore reads it twice if it asks first.
type savedFile struct {
	description string // a sentence for the question
	size        int64  // in the unit of savedRows.position
	open        func() (savedRows, error)
}

// savedRows reads a savedFile once.
type savedRows interface {
	rowSource
	position() int64
	Notes() []string
}

// checkSaved finds out whether a file is a backup or an export. It reads all of a backup, and
// refuses a damaged one.
func checkSaved(ctx context.Context, file *io.SectionReader, now time.Time) (savedFile, error) {
	if fsm.IsBackup(fromStart(file)) {
		return checkBackup(ctx, file)
	}
	return checkExport(file, now)
}

func fromStart(file *io.SectionReader) io.Reader { return io.NewSectionReader(file, 0, file.Size()) }

func checkBackup(ctx context.Context, file *io.SectionReader) (savedFile, error) {
	info, err := fsm.VerifyBackup(contextReader{ctx, fromStart(file)})
	if err != nil {
		return savedFile{}, err
	}

	header := info.Header
	taken := display.Time(time.UnixMilli(header.Time))
	return savedFile{
		description: fmt.Sprintf("The backup is of cluster %s at %s.", header.ClusterId, taken),
		size:        int64(header.Links),
		open: func() (savedRows, error) {
			return &backupRows{links: fsm.ReadBackupLinks(file, file.Size())}, nil
		},
	}, nil
}

// contextReader fails once its context has ended, so that Ctrl-C need not wait for a large file.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

func (c contextReader) Read(p []byte) (int, error) {
	if err := context.Cause(c.ctx); err != nil {
		return 0, err
	}
	return c.r.Read(p)
}

// backupRows makes a row of each link of a backup.
type backupRows struct {
	links *fsm.BackupLinks
	count int
}

func (b *backupRows) position() int64 { return int64(b.count) }

func (b *backupRows) Notes() []string { return nil }

func (b *backupRows) Next() (linkfile.Row, error) {
	saved, err := b.links.Next()
	if err != nil {
		return linkfile.Row{}, err
	}

	b.count++
	return linkfile.Row{Line: b.count, Link: linkOfBackup(saved)}, nil
}

// linkOfBackup returns the request that creates a link as it is in a backup.
func linkOfBackup(saved fsm.BackupLink) client.NewLink {
	row := saved.Link
	domain, key := fsm.SplitID(saved.ID)

	link := client.NewLink{
		URL:          row.Url,
		Domain:       domain,
		Alias:        key,
		Redirect:     int(row.Redirect),
		Tags:         row.Tags,
		Title:        row.Title,
		ExpiresAt:    timeOf(row.ExpiresAt),
		NotBefore:    timeOf(row.NotBefore),
		MaxVisits:    int(row.MaxVisits),
		Paused:       row.Paused,
		ForwardQuery: row.ForwardQuery,
		PasswordHash: row.PasswordHash,
		History: client.LinkHistory{
			CreatedAt:   timeOf(row.CreatedAt),
			Owner:       &row.Owner,
			CreatedBy:   new(row.CreatedBy()),
			TotalVisits: int(saved.Visits),
			Generated:   !row.Alias || row.WasGenerated,
		},
	}

	// An imported link may have been created a moment "after" its first edit, by another clock.
	if row.UpdatedAt != 0 {
		link.History.UpdatedAt = timeOf(max(row.UpdatedAt, row.CreatedAt))
		link.History.UpdatedBy = row.UpdatedBy
	}
	// The row keeps the count of a limit that was removed.
	if row.MaxVisits != 0 {
		link.History.Visits = int(row.Visits)
	}

	for _, rule := range row.Rules {
		link.Rules = append(link.Rules, client.Rule{
			URL:       rule.Url,
			Device:    rule.Device,
			Languages: rule.Languages,
			Countries: rule.Countries,
			Query:     rule.Query,
			From:      timeOf(rule.From),
			Before:    timeOf(rule.Before),
		})
	}
	return link
}

// timeOf converts Unix milliseconds, in which 0 means no time.
func timeOf(millis int64) time.Time {
	if millis == 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis).UTC()
}

var errNotSaved = errors.New("want a backup, or the output of 'kgs links export'; 'kgs links import' reads other files")

// checkExport is checkSaved for any file that is no backup. A spreadsheet may have saved it again.
func checkExport(file *io.SectionReader, now time.Time) (savedFile, error) {
	open := func() (*exportRows, error) {
		counted := &countingReader{r: fromStart(file)}
		source, err := linkfile.Open(counted, linkfile.Options{KeepHistory: true, KeepAuthors: true, Now: now})
		return &exportRows{source, counted}, err
	}

	rows, err := open()
	if err != nil {
		return savedFile{}, fmt.Errorf("%w; %w", err, errNotSaved)
	}
	for read := 0; err == nil && read < batchLines && !rows.IsExport(); read++ {
		_, err = rows.Next()
	}
	if !rows.IsExport() {
		return savedFile{}, errNotSaved
	}

	return savedFile{
		description: "The file is an export.",
		size:        file.Size(),
		open:        func() (savedRows, error) { return open() },
	}, linkfile.CheckEncoding(fromStart(file))
}

type exportRows struct {
	*linkfile.File
	counted *countingReader
}

func (e *exportRows) position() int64 { return e.counted.count.Load() }
