// Package xlsxtest builds workbooks for tests.
package xlsxtest

import (
	"archive/zip"
	"bytes"
	"fmt"
	"html"
	"io"
	"maps"
	"slices"
	"strings"
)

// Book has the content of the parts of a workbook, as XML without their root elements.
type Book struct {
	Settings string // the elements before the list of sheets
	Sheets   []Sheet
	Strings  string
	Styles   string
	Parts    map[string]string // whole parts, which replace or add to the others
}

// Sheet is a sheet of a Book.
type Sheet struct {
	Name, State string
	Rows        string            // see the function Rows
	After       string            // the elements after the rows
	Links       map[string]string // the targets of hyperlinks, by their cells
}

// Rows returns a row for each line, with cells that | separates. A cell is a text, unless it is
// XML.
func Rows(lines ...string) string {
	var b strings.Builder
	for _, line := range lines {
		b.WriteString("<row>")
		for cell := range strings.SplitSeq(line, "|") {
			if !strings.HasPrefix(cell, "<") {
				cell = `<c t="inlineStr"><is><t>` + html.EscapeString(cell) + "</t></is></c>"
			}
			b.WriteString(cell)
		}
		b.WriteString("</row>")
	}
	return b.String()
}

func relation(id, kind, target string) string {
	return fmt.Sprintf(`<Relationship Id="%s" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/%s" Target="%s"/>`, id, kind, html.EscapeString(target))
}

// File returns the packed workbook.
func (b Book) File() []byte {
	parts := map[string]string{}
	add := func(name, root, content string) { parts[name] = "<" + root + ">" + content + "</" + root + ">" }
	tabs, related := "", relation("t", "sharedStrings", "sharedStrings.xml")+relation("f", "styles", "/xl/styles.xml")
	for i, s := range b.Sheets {
		id, links, targets := fmt.Sprint("sheet", i), "", ""
		tabs += fmt.Sprintf(`<sheet name="%s" state="%s" r:id="%s"/>`, s.Name, s.State, id)
		related += relation(id, "worksheet", "worksheets/"+id+".xml")
		for cells, link := range s.Links {
			target, fragment, _ := strings.Cut(link, "#")
			links += fmt.Sprintf(`<hyperlink ref="%s" r:id="%[1]s" location="%s"/>`, cells, fragment)
			targets += relation(cells, "hyperlink", target)
		}
		add("xl/worksheets/"+id+".xml", "worksheet", "<sheetData>"+s.Rows+"</sheetData>"+s.After+"<hyperlinks>"+links+"</hyperlinks>")
		add("xl/worksheets/_rels/"+id+".xml.rels", "Relationships", targets)
	}
	add("_rels/.rels", "Relationships", relation("w", "officeDocument", "xl/workbook.xml"))
	add("xl/workbook.xml", "workbook", b.Settings+"<sheets>"+tabs+"</sheets>")
	add("xl/_rels/workbook.xml.rels", "Relationships", related)
	add("xl/sharedStrings.xml", "sst", b.Strings)
	add("xl/styles.xml", "styleSheet", b.Styles)
	maps.Copy(parts, b.Parts)

	var file bytes.Buffer
	archive := zip.NewWriter(&file)
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		w, _ := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store}) // a Buffer returns no errors
		io.WriteString(w, parts[name])
	}
	archive.Close()
	return file.Bytes()
}
