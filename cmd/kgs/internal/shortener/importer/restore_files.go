package importer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
	"github.com/kgs-cluster/kgs/internal/cancelable"
	"github.com/kgs-cluster/kgs/internal/rowfile"
)

// savedFile is a backup or a file of links. A restore reads it twice if it asks first.
type savedFile struct {
	description string            // a sentence for the question
	size        int64             // in the unit of savedRows.position
	guessed     []linkfile.Column // nil unless their meaning is a guess
	open        func() (savedRows, error)
}

// savedRows reads a savedFile once.
type savedRows interface {
	rowSource
	position() int64
	Notes() []string
}

// checkSaved finds out how to read a file. It reads all of a backup, and refuses a damaged one.
func checkSaved(ctx context.Context, file *io.SectionReader, o linkfile.Options) (savedFile, error) {
	switch {
	case !fsm.IsBackup(cli.FromStart(file)):
		return checkLinkFile(ctx, file, o)
	case hasNames(o) || o.Format != "" || o.Sheet != "":
		return savedFile{}, errors.New("a backup has no columns: leave out --map, --ignore, --from and --sheet")
	}
	return checkBackup(ctx, file)
}

func checkBackup(ctx context.Context, file *io.SectionReader) (savedFile, error) {
	info, err := fsm.VerifyBackup(cancelable.Reader(ctx, cli.FromStart(file)))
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
	link := linkOfBackup(saved)
	return linkfile.Row{Line: b.count, Link: link, LastEdit: new(link.History.UpdatedAt)}, nil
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

// checkLinkFile is checkSaved for any file that is no backup.
func checkLinkFile(ctx context.Context, file *io.SectionReader, o linkfile.Options) (savedFile, error) {
	open := func() (*fileRows, error) {
		counted := &countingReader{r: cancelable.Reader(ctx, cli.FromStart(file))}
		source, err := linkfile.Open(counted, o)
		return &fileRows{source, counted}, err
	}

	rows, err := open()
	if err != nil {
		return savedFile{}, err
	}
	if err := checkRows(rows); err != nil {
		return savedFile{}, err
	}

	saved := savedFile{
		description: fmt.Sprintf("The file has the format %s.", rows.Format()),
		size:        file.Size(),
		open:        func() (savedRows, error) { return open() },
	}
	if rows.IsExport() {
		saved.description = "The file is an export."
	}
	if rows.IsGuessed() {
		saved.guessed = rows.Columns()
	}
	return saved, nil
}

var errNoKeys = errors.New("no row has a key: if a column has keys or paths, use --map COLUMN=code, and for short URLs --map COLUMN=short_url; " +
	"'kgs links import' creates links with new keys")

// checkRows reads all rows, and refuses a file in which none has a key. If all rows have other faults, it leaves
// them to the restore, which gives the reasons.
func checkRows(rows rowSource) error {
	hasKey := false
	keyless := 0 // the line of the first row that lacks only a key
	err := rowfile.Check(rows.Next, func(row linkfile.Row) {
		hasKey = hasKey || row.Link.Alias != ""
		if keyless == 0 && (row.Fault == nil || errors.Is(row.Fault, linkfile.ErrNoKey)) {
			keyless = row.Line
		}
	})
	if err == nil && keyless > 0 && !hasKey {
		return fmt.Errorf("line %d: %w", keyless, errNoKeys)
	}
	return err
}

type fileRows struct {
	*linkfile.File
	counted *countingReader
}

func (f *fileRows) position() int64 { return f.counted.count.Load() }
