package bench

import (
	"cmp"
	"context"
	"math/rand/v2"

	"github.com/jackc/pgx/v5"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/load"
)

// campaignTables have the indexes that kgs keeps for these links.
var campaignTables = []string{
	`CREATE TABLE campaign (key text PRIMARY KEY, url text NOT NULL, title text NOT NULL, tags text[] NOT NULL,
		created_at timestamptz NOT NULL DEFAULT now(), updated_at timestamptz, expires_at timestamptz,
		visits bigint NOT NULL DEFAULT 0, first_visit timestamptz, last_visit timestamptz)`,
	`CREATE INDEX ON campaign (created_at, key)`,
	`CREATE INDEX ON campaign (updated_at, key) WHERE updated_at IS NOT NULL`,
	`CREATE INDEX ON campaign (visits, key) WHERE visits > 0`,
	`CREATE INDEX ON campaign (expires_at, key) WHERE expires_at IS NOT NULL`,
	`CREATE INDEX ON campaign USING gin (tags)`,
	`CREATE TABLE campaign_requests (id text PRIMARY KEY, key text NOT NULL, created_at timestamptz NOT NULL DEFAULT now())`,
	`CREATE INDEX ON campaign_requests (created_at)`,
	`CHECKPOINT`,
}

func postgresCampaign(b *bench) (measure, error) {
	at, err := b.postgresTrio()
	return func() (sample, error) {
		if err := pgExec(b.ctx, at, campaignTables...); err != nil {
			return nil, err
		}

		c := campaignOnPostgres{newCampaign(b, 1), at}
		s, err := c.measure(b.checkpoint(at), unprofiled, c.create, c.visit, c.export, c.delete, c.compact)
		return s, cmp.Or(err, pgExec(b.ctx, at, `DROP TABLE campaign, campaign_requests`, `CHECKPOINT`))
	}, err
}

type campaignOnPostgres struct {
	*campaignRun
	at string
}

func (c campaignOnPostgres) create() error {
	const insert = `WITH
		batch AS (SELECT * FROM unnest($1::text[], $2::text[], $3::text[], $4::text[]) AS b(key, url, title, id)),
		remembered AS (INSERT INTO campaign_requests (id, key) SELECT id, key FROM batch)
	INSERT INTO campaign (key, url, title, tags, expires_at)
	SELECT key, url, title, ARRAY[$5::text], now() + interval '30 days' FROM batch`

	createBatch := func(w pgWorker, ctx context.Context) (int, error) {
		links, keys := c.nextBatch()
		var urls, titles, ids []string
		for i, link := range links {
			keys[i] = (randomKey() + randomKey())[:campaignKeyLength]
			urls = append(urls, link.URL)
			titles = append(titles, link.Title)
			ids = append(ids, link.IdempotencyKey)
		}

		done, err := w.db.Exec(ctx, insert, keys, urls, titles, ids, campaignTag)
		return int(done.RowsAffected()), err
	}
	return c.repeat(fillConfig(c.connectPostgres(c.at, createBatch), len(c.keys)))
}

// visit does not wait for a sync, because a redirect of kgs does not either.
func (c campaignOnPostgres) visit() error {
	const update = `UPDATE campaign SET visits = visits + 1, first_visit = coalesce(first_visit, now()), last_visit = now()
	WHERE key = $1 RETURNING url`

	follow := func(w pgWorker, ctx context.Context) (int, error) {
		return 1, w.db.QueryRow(ctx, update, c.keys[rand.IntN(len(c.keys))]).Scan(new(string))
	}
	connect := c.connectPostgres(c.at+" synchronous_commit=off", follow)
	return c.repeat(load.Config{Clients: 64, Count: int64(c.visits()), Connect: connect})
}

func (c campaignOnPostgres) export() error {
	db, err := dialPostgres(c.ctx, c.at)
	if err != nil {
		return err
	}
	defer db.Close(c.ctx)

	found, err := db.Query(c.ctx, `SELECT key, url, title, tags, visits, first_visit, last_visit FROM campaign
	WHERE tags @> ARRAY[$1::text] AND visits > 0 ORDER BY key`, campaignTag)
	if err != nil {
		return err
	}

	var link client.VisitedLink
	visits := 0
	columns := []any{&link.Key, &link.URL, &link.Title, &link.Tags, &link.Visits, &link.FirstVisit, &link.LastVisit}
	_, err = pgx.ForEachRow(found, columns, func() error {
		visits += link.Visits
		return nil
	})
	return cmp.Or(err, wantCount("followed", visits, c.visits()))
}

func (c campaignOnPostgres) delete() error {
	db, err := dialPostgres(c.ctx, c.at)
	if err != nil {
		return err
	}
	defer db.Close(c.ctx)

	done, err := db.Exec(c.ctx, `DELETE FROM campaign WHERE tags @> ARRAY[$1::text]`, campaignTag)
	return cmp.Or(err, wantCount("deleted", int(done.RowsAffected()), len(c.keys)))
}

func (c campaignOnPostgres) compact() error { return pgExec(c.ctx, c.at, `VACUUM campaign`) }
