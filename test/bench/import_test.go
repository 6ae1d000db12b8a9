package bench

import (
	"bytes"
	"cmp"
	"fmt"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// importedLinks is the number of URLs in a small import.
const importedLinks = 20_000

// importCLI measures the duration of a small import.
func importCLI(b *bench) (measure, error) {
	b.kgs()
	file := filepath.Join(b.t.TempDir(), "urls.txt")
	return func() (sample, error) {
		if err := writeLines(file, importedLinks, b.urls.Next); err != nil {
			return nil, err
		}
		s, err := b.runImport(file, importedLinks)
		return sample{value: importedLinks / s[items]}, err
	}, nil
}

// importKgs needs a cluster that is empty at its first turn. Each turn has new URLs, because kgs would
// recognize the rows of an earlier one.
func importKgs(b *bench) (measure, error) {
	file := filepath.Join(b.t.TempDir(), "urls.txt")
	links := b.fillLinks / b.turns
	return b.profiled("new/import", func() (sample, error) {
		if err := writeLines(file, links, b.urls.Next); err != nil {
			return nil, err
		}
		flushDisks()
		return b.toIdle(func() (sample, error) { return b.runImport(file, links) }, nil)
	}), nil
}

// runImport runs kgs links import of the same build as the nodes.
func (b *bench) runImport(file string, links int) (sample, error) {
	binary := cmp.Or(b.layout.Binary, proc.Binary(b.t))
	loader := exec.CommandContext(b.ctx, binary, "links", "import", file, "--addr", b.leader().Addrs[0])
	var created lineCounter
	loader.Stdout = &created

	s, err := b.runLoader(loader, links)
	if err == nil && int(created) != links {
		return nil, fmt.Errorf("kgs links import printed %d links for %d rows", created, links)
	}
	return s, err
}

type lineCounter int

func (n *lineCounter) Write(text []byte) (int, error) {
	*n += lineCounter(bytes.Count(text, []byte("\n")))
	return len(text), nil
}

// importPostgres copies a file of keys and URLs.
func importPostgres(b *bench) (measure, error) {
	at, err := b.postgresTrio()
	if err != nil {
		return nil, err
	}

	file := filepath.Join(b.t.TempDir(), "links.txt")
	used := map[string]bool{} // a collision would end the COPY
	err = writeLines(file, b.fillLinks, func() string {
		key := randomKey()
		for used[key] {
			key = randomKey()
		}
		used[key] = true
		return copyLine(key, b.urls.Next())
	})

	copyFile := func() (sample, error) { return b.copyOnce(at, `\copy links (key, url) FROM '`+file+`'`) }
	return b.onEmptyTables(at, copyFile, nil), err
}

// copyOnce measures a \copy command of psql. The same transaction stores an id of the file, so a retry
// cannot import the file twice.
func (b *bench) copyOnce(at, command string) (sample, error) {
	bin, err := postgresBin()
	if err != nil {
		return nil, err
	}

	loader := exec.CommandContext(b.ctx, filepath.Join(bin, "psql"), "-X", "-d", at,
		"--single-transaction", "-v", "ON_ERROR_STOP=1",
		"-c", `INSERT INTO requests (id) VALUES ('file of links')`,
		"-c", command)
	return b.runLoader(loader, b.fillLinks)
}

// runLoader measures a program that creates so many links. Its own CPU time counts in the total, because
// the user of an import pays for it too.
func (b *bench) runLoader(loader *exec.Cmd, links int) (sample, error) {
	stderr := &proc.Output{}
	loader.Stderr = stderr

	meter := startServerMeter(b.measured...)
	began := time.Now()
	if err := loader.Run(); err != nil {
		return nil, fmt.Errorf("%s: %w: %.500s", loader, err, stderr)
	}
	elapsed := time.Since(began).Seconds()
	total, busiest := meter.used()
	own := loader.ProcessState.UserTime() + loader.ProcessState.SystemTime()

	count := float64(links)
	return sample{
		rate:       count / elapsed,
		items:      count / elapsed,
		succeeded:  count,
		serverCPU:  1e6 * (total + own).Seconds() / count,
		commandCPU: 1e6 * own.Seconds() / count,
		busiestCPU: 1e6 * busiest.Seconds() / count,
	}, nil
}
