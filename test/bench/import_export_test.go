package bench

import (
	"fmt"
	"path/filepath"

	"github.com/jackc/pgx/v5"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// importExport is importKgs for the export of another shortener. It checks the links only after the last turn,
// because reading them fills the leader's cache.
func importExport(b *bench) (measure, error) {
	file := filepath.Join(b.t.TempDir(), "links.csv")
	links := b.fillLinks / b.turns
	export := newMigration(links * b.turns)

	importFile := b.profiled("new/import/export", func() (sample, error) {
		return b.toIdle(func() (sample, error) { return b.runImport(file, links) }, nil)
	})

	return func() (sample, error) {
		if err := export.write(file, links, "%s"); err != nil {
			return nil, err
		}
		flushDisks()

		s, err := importFile()
		if err != nil || !export.isComplete() {
			return s, err
		}

		stored, err := b.inventoryOfKgs()
		if err != nil {
			return nil, err
		}
		return s, export.verify("kgs", stored)
	}, nil
}

func (b *bench) inventoryOfKgs() (stored inventory, err error) {
	api := b.client(b.leader().Addrs)
	for link, err := range api.Links(b.ctx, client.LinkQuery{Limit: 1000, WithVisits: true}) {
		if err != nil {
			return stored, err
		}
		if link.TotalVisits == nil {
			return stored, fmt.Errorf("kgs lists %s without its visits", link.Key)
		}

		stored.add(migratedLink{
			code:    link.Key,
			url:     link.URL,
			tags:    link.Tags,
			visits:  *link.TotalVisits,
			created: link.CreatedAt,
		})
	}
	return stored, nil
}

// importExportPostgres is importPostgres for the links of importExport. Its file has the tags as arrays.
func importExportPostgres(b *bench) (measure, error) {
	at, err := b.postgresTrio()
	if err != nil {
		return nil, err
	}

	file := filepath.Join(b.t.TempDir(), "links.csv")
	export := newMigration(b.fillLinks)
	if err := export.write(file, b.fillLinks, "{%s}"); err != nil {
		return nil, err
	}

	copyFile := func() (sample, error) {
		return b.copyOnce(at, `\copy migrated FROM '`+file+`' (FORMAT csv, HEADER)`)
	}
	verify := func() error {
		stored, err := b.inventoryOfPostgres(at)
		if err != nil {
			return err
		}
		return export.verify("Postgres", stored)
	}
	return b.onEmptyTables(at, copyFile, verify), nil
}

func (b *bench) inventoryOfPostgres(at string) (stored inventory, err error) {
	db, err := dialPostgres(b.ctx, at)
	if err != nil {
		return stored, err
	}
	defer db.Close(b.ctx)

	found, err := db.Query(b.ctx, `SELECT code, url, tags, visits, created_at FROM migrated`)
	if err != nil {
		return stored, err
	}

	var link migratedLink
	_, err = pgx.ForEachRow(found, []any{&link.code, &link.url, &link.tags, &link.visits, &link.created}, func() error {
		stored.add(link)
		return nil
	})
	return stored, err
}
