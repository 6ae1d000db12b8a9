package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// pgAccess says how clients and standbys connect to a Postgres server.
type pgAccess struct {
	initdb []string // arguments
	server []string // arguments
	client string   // part of the connection string
}

var openPgAccess = pgAccess{client: "sslmode=disable"}

// newPgAccess writes the files that Postgres needs beside the credentials, which may be nil.
func newPgAccess(c *credentials) (pgAccess, error) {
	if c == nil {
		return openPgAccess, nil
	}

	const onlyTLS = "hostssl all all 127.0.0.1/32 scram-sha-256\nhostssl replication all 127.0.0.1/32 scram-sha-256\n"
	rules := filepath.Join(c.Dir, "pg_hba.conf")
	password := filepath.Join(c.Dir, "password")
	if err := errors.Join(os.WriteFile(rules, []byte(onlyTLS), 0o600), os.WriteFile(password, []byte(c.Password), 0o600)); err != nil {
		return pgAccess{}, err
	}

	for _, path := range []string{c.Dir, c.CA, c.Cert, c.Key, rules, password} {
		if err := giveTo(path, "postgres"); err != nil {
			return pgAccess{}, err
		}
	}

	return pgAccess{
		initdb: []string{"--pwfile", password},
		server: []string{"-c", "ssl=on", "-c", "ssl_cert_file=" + c.Cert, "-c", "ssl_key_file=" + c.Key, "-c", "hba_file=" + rules},
		client: fmt.Sprintf("sslmode=verify-full sslrootcert='%s' password=%s", c.CA, c.Password),
	}, nil
}

// verifyProtectedPostgres returns an error unless the client and both standbys use TLS, and the primary refuses
// clients without TLS or without the password.
func verifyProtectedPostgres(ctx context.Context, at string) error {
	db, err := dialPostgres(ctx, at)
	if err != nil {
		return err
	}
	defer db.Close(ctx)

	const count = `SELECT count(*) FROM pg_stat_ssl
		WHERE ssl AND (pid = pg_backend_pid() OR pid IN (SELECT pid FROM pg_stat_replication))`
	var encrypted int
	if err := db.QueryRow(ctx, count).Scan(&encrypted); err != nil {
		return err
	}
	if encrypted != 3 {
		return fmt.Errorf("postgres: of the client and two standbys, only %d use TLS", encrypted)
	}

	const invalidAuthorization, invalidPassword = "28000", "28P01"
	return errors.Join(
		verifyPostgresRefuses(ctx, at, "sslmode=disable", invalidAuthorization),
		verifyPostgresRefuses(ctx, at, "password=''", invalidPassword),
	)
}

// verifyPostgresRefuses connects with one setting changed, and expects an error with the given SQLSTATE.
func verifyPostgresRefuses(ctx context.Context, at, setting, state string) error {
	db, err := pgx.Connect(ctx, at+" "+setting)
	if err == nil {
		db.Close(ctx)
		return fmt.Errorf("postgres: a client with %s is accepted", setting)
	}

	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && refusal.Code == state {
		return nil
	}
	return fmt.Errorf("postgres: a client with %s should get the error %s: %w", setting, state, err)
}
