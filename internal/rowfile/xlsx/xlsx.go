// Package xlsx reads the cells of an Excel workbook (ECMA-376), one row at a time. It keeps the compressed file, the
// workbook's table of shared strings and the hyperlinks in memory. Each of the three has a size limit, so a server can
// safely pass any upload to the package.
//
// The package is built on archive/zip and encoding/xml, because existing libraries handle hyperlinks poorly. A workbook
// stores its hyperlinks after the rows, so a library that streams rows either leaves the hyperlinks out, or loads the
// whole sheet into memory to find them.
package xlsx

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
)

// The limits of a workbook.
const (
	maxFile     = 64 << 20  // bytes
	maxUnpacked = 256 << 20 // bytes of XML, and of the text of a sheet
	maxKept     = 64 << 20  // bytes in memory, for shared strings, formats, hyperlinks and merged cells
	maxParts    = 10_000    // files in the archive
	maxSheets   = 1000
	maxRows     = 1 << 20 // as in Excel
	maxColumns  = 512
	maxText     = 1 << 20 // bytes in a row, or in a token of XML
)

var (
	// ErrNotWorkbook means that a ZIP archive contains something else.
	ErrNotWorkbook = errors.New("the archive is not a workbook")

	errBinary = errors.New("the file is a binary Excel workbook (.xlsb): save it as .xlsx or as CSV")
)

func tooLarge(format string, limit int) error {
	return fmt.Errorf("the workbook has more than "+format+": save the sheet as CSV", limit)
}

func damaged(cause any) error {
	return fmt.Errorf("the file starts like an Excel workbook (.xlsx), but is damaged: %v; save or download it again", cause)
}

// Workbook is an open workbook. It is not safe for concurrent use.
type Workbook struct {
	Sheets []*Sheet // in the order of their tabs, without charts

	parts          map[string]*zip.File // by their names in lower case
	unpacked, kept int                  // bytes so far
	limits         Limits
	strings        sharedStrings
	formats        []format // by the style of a cell
	from1904       bool     // dates count from 1904
	recalculate    bool     // the program that wrote the formulas has left their results to the next one
}

// Limits let a server spend less on a workbook than a command does. The zero value adds no limit.
type Limits struct {
	// Unpacked lowers the limit for the bytes of XML, and ErrUnpacked is then the error for more.
	Unpacked    int
	ErrUnpacked error
	// Stop, unless it is nil, is called for every few KiB that are unpacked, and ends the work by returning an
	// error. A failing reader cannot do that, because Open reads all of it first.
	Stop func() error
}

// Open reads r to its end, because the directory of an archive is there.
func Open(r io.Reader, limits Limits) (*Workbook, error) {
	if limits.Unpacked == 0 {
		limits.Unpacked = maxUnpacked
		limits.ErrUnpacked = tooLarge("%d MiB when it is unpacked", maxUnpacked>>20)
	}

	data, err := io.ReadAll(io.LimitReader(r, maxFile+1))
	switch {
	case err != nil:
		return nil, err
	case len(data) > maxFile:
		return nil, tooLarge("%d MiB", maxFile>>20)
	case bytes.Count(data, []byte("PK\x01\x02")) > maxParts: // package zip would allocate an entry for each
		return nil, tooLarge("%d parts", maxParts)
	}

	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return nil, damaged(err)
	}

	w := &Workbook{parts: map[string]*zip.File{}, limits: limits}
	for _, part := range archive.File {
		w.parts[partName("", part.Name)] = part
	}

	name, err := w.mainPart()
	if err != nil {
		return nil, err
	}
	if err := w.load(name); err != nil {
		return nil, err
	}
	return w, nil
}

// mainPart returns the name of the part that lists the sheets.
func (w *Workbook) mainPart() (string, error) {
	related, err := w.relations("")
	if err != nil {
		return "", err
	}
	switch name := related.part("officeDocument"); {
	case strings.HasSuffix(name, ".bin"):
		return "", errBinary
	case strings.HasPrefix(path.Base(name), "workbook"):
		return name, nil
	}
	return "", ErrNotWorkbook
}

// load reads the list of sheets, and what all of them share.
func (w *Workbook) load(name string) error {
	related, err := w.relations(name)
	if err != nil {
		return err
	}

	tabs := 0
	err = w.read(name, func(x *scanner) error {
		switch x.start {
		case "workbookPr": // Excel adds a second one, from another name space
			w.from1904 = w.from1904 || x.flag("date1904")
		case "calcPr":
			w.recalculate = x.flag("fullCalcOnLoad")
		case "sheet":
			tabs++
			if tabs > maxSheets {
				return tooLarge("%d sheets", maxSheets)
			}
			to, known := related.byID[x.attr("id")]
			if known && to.kind != "worksheet" {
				return nil
			}
			s := &Sheet{Name: x.attr("name"), book: w, part: partName(name, to.target)}
			s.Hidden = strings.Contains(strings.ToLower(x.attr("state")), "hidden")
			w.Sheets = append(w.Sheets, s)
			return errors.Join(w.keep(len(s.Name)+len(s.part)), w.admit(s.part))
		}
		return nil
	})

	if part := related.part("styles"); err == nil && part != "" {
		err = w.readFormats(part)
	}
	if part := related.part("sharedStrings"); err == nil && part != "" {
		err = w.readStrings(part)
	}
	return err
}

// admit counts the size of a part before it is read. Package zip returns no more than this size.
func (w *Workbook) admit(name string) error {
	part := w.parts[name]
	if part == nil {
		return damaged(fmt.Sprintf("it lacks %.80q", name))
	}
	if part.UncompressedSize64 > uint64(w.limits.Unpacked-w.unpacked) {
		return w.limits.ErrUnpacked
	}
	w.unpacked += int(part.UncompressedSize64)
	return nil
}

// keep counts bytes that stay in memory.
func (w *Workbook) keep(bytes int) error {
	w.kept += bytes
	if w.kept > maxKept {
		return tooLarge("%d MiB of texts and hyperlinks", maxKept>>20)
	}
	return nil
}

// read calls visit for each token of a part.
func (w *Workbook) read(name string, visit func(*scanner) error) error {
	if err := w.admit(name); err != nil {
		return err
	}
	x := w.scan(name)
	for x.next() {
		if err := visit(x); err != nil {
			return err
		}
	}
	return x.err
}

// relations are the other parts and the URLs to which a part refers.
type relations struct {
	of   string
	byID map[string]relation
}

type relation struct{ kind, target string }

// entrySize is about the memory of a relation or a span, without its texts.
const entrySize = 100

// relations reads the relations of a part, or with "" those of the archive.
func (w *Workbook) relations(of string) (relations, error) {
	folder, file := path.Split(of)
	r, name := relations{of, map[string]relation{}}, folder+"_rels/"+file+".rels"
	if w.parts[name] == nil {
		return r, nil
	}

	return r, w.read(name, func(x *scanner) error {
		if x.start != "Relationship" {
			return nil
		}
		id, to := x.attr("Id"), relation{strings.Clone(path.Base(x.attr("Type"))), x.attr("Target")}
		r.byID[id] = to
		return w.keep(entrySize + len(id) + len(to.kind) + len(to.target))
	})
}

// part returns the name of the related part of a kind, or "".
func (r relations) part(kind string) (name string) {
	for _, to := range r.byID {
		if to.kind == kind {
			name = max(name, partName(r.of, to.target))
		}
	}
	return name
}

// partName returns the name of the part that another one refers to. Names ignore case.
func partName(from, target string) string {
	target = strings.ReplaceAll(target, `\`, "/")
	if !path.IsAbs(target) {
		target = path.Join("/", path.Dir(from), target)
	}
	return strings.ToLower(target[1:])
}
