package bench

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// bulkRate is more than the number of links that any product loads per second.
const bulkRate = 400_000

// bulkFile writes a file whose load outlasts a measurement, and returns its path.
func (b *bench) bulkFile(line func() string) (string, error) {
	path := filepath.Join(b.t.TempDir(), "links.txt")
	return path, writeLines(path, int(bulkRate*(time.Second+b.warmup+b.duration).Seconds()), line)
}

func writeLines(path string, count int, line func() string) error {
	var content bytes.Buffer
	for range count {
		content.WriteString(line() + "\n")
	}
	return os.WriteFile(path, content.Bytes(), 0o600)
}

// copyLine returns a link in the text format of COPY.
func copyLine(key, url string) string { return key + "\t" + strings.ReplaceAll(url, `\`, `\\`) }

// during makes a measurement while a program loads links. A loader in this process would delay
// the measured requests before they reach the server.
func (b *bench) during(loader *exec.Cmd, hasBegun func() bool, measure measure) (sample, error) {
	stderr := &proc.Output{}
	loader.Stderr = stderr
	if err := loader.Start(); err != nil {
		return nil, err
	}
	defer loader.Process.Kill()

	exited := make(chan error, 1)
	go func() { exited <- loader.Wait() }()
	check.Until(b.t, time.Minute, func() (bool, string) {
		return len(exited) > 0 || hasBegun(), "the bulk load has not begun: " + stderr.String()
	})

	s, err := measure()
	if len(exited) > 0 {
		return nil, fmt.Errorf("the bulk load ended before the measurement (%v): %.500s", <-exited, stderr)
	}
	return s, err
}

func ownCluster(b *bench) *proc.Cluster   { return b.kgs() }
func otherCluster(b *bench) *proc.Cluster { return b.cluster("kgs-other", proc.Layout{Nodes: 3})() }

// duringImport returns a cell that measures another cell during kgs links import. Each
// measurement has new clusters, so that the imported links slow down no other row.
func duringImport(into func(*bench) *proc.Cluster, start starter) starter {
	return func(b *bench) (measure, error) {
		file, err := b.importFile()
		o := options{seconds: b.duration.Seconds()}
		return func() (sample, error) { return o.onNewCluster(b.t, b.ctx, "", withImport(file, into, start)), nil }, err
	}
}

func withImport(file string, into func(*bench) *proc.Cluster, start starter) starter {
	return func(b *bench) (measure, error) {
		created, err := os.Create(filepath.Join(b.t.TempDir(), "created.txt"))
		if err != nil {
			return nil, err
		}
		b.t.Cleanup(func() { created.Close() })

		loader := exec.Command(proc.Binary(b.t), "links", "import", file, "--addr", into(b).Leader().URL)
		loader.Stdout = created
		hasBegun := func() bool { return check.Must(created.Stat()).Size() > 0 }

		measure, err := start(b)
		return func() (sample, error) { return b.during(loader, hasBegun, measure) }, err
	}
}

// sequenceDuringCopy measures a sequence while psql copies links into a new table of the same servers.
func sequenceDuringCopy(b *bench) (measure, error) {
	at, err := b.postgresTrio()
	if err != nil {
		return nil, err
	}
	bin, err := postgresBin()
	if err != nil {
		return nil, err
	}
	file, err := b.bulkFile(func() string {
		key := randomKey() + randomKey() // a collision would end the COPY
		return copyLine(key, b.urls.Next())
	})
	if err != nil {
		return nil, err
	}

	measure, err := sequenceLatency(threePostgres)(b)
	return func() (sample, error) {
		if err := pgExec(b.ctx, at, `CREATE TABLE imported (LIKE links INCLUDING ALL)`); err != nil {
			return nil, err
		}

		loader := exec.Command(filepath.Join(bin, "psql"), "-X", "-d", at, "-c", `\copy imported (key, url) FROM '`+file+`'`)
		s, err := b.during(loader, func() bool { return b.isCopying(at) }, measure)
		return s, errors.Join(err, pgExec(b.ctx, at, `DROP TABLE imported`, `CHECKPOINT`))
	}, err
}

func (b *bench) isCopying(at string) bool {
	db, err := dialPostgres(b.ctx, at)
	check.NoError(b.t, err)
	defer db.Close(b.ctx)

	var hasRows bool
	check.NoError(b.t, db.QueryRow(b.ctx, `SELECT pg_relation_size('imported') > 0`).Scan(&hasRows))
	return hasRows
}
