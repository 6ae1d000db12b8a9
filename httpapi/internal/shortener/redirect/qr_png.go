package redirect

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"hash/crc32"
	"io"
	"sync"

	"rsc.io/qr"
)

// compressors are reused, because each has over a megabyte of tables.
var compressors = sync.Pool{New: func() any {
	w, _ := zlib.NewWriterLevel(nil, zlib.BestSpeed) // the level is valid
	return w
}}

// drawPNG writes a QR code as a PNG file (ISO/IEC 15948) with one bit per pixel.
//
// Package image/png would be too slow. It processes each of up to four million pixels, although most rows of a QR code
// repeat the row above. The requests for a page full of large QR codes would then time out.
func drawPNG(buf *bytes.Buffer, code *qr.Code, size int) error {
	compressor := compressors.Get().(*zlib.Writer)
	defer compressors.Put(compressor)

	var pixels bytes.Buffer
	compressor.Reset(&pixels)
	if err := writeScanlines(compressor, code, size); err != nil {
		return err
	}
	if err := compressor.Close(); err != nil {
		return err
	}

	const bitDepth, indexedColor = 1, 3
	header := binary.BigEndian.AppendUint32(nil, uint32(size))
	header = binary.BigEndian.AppendUint32(header, uint32(size))
	header = append(header, bitDepth, indexedColor, 0, 0, 0) // standard methods, no interlacing

	buf.WriteString("\x89PNG\r\n\x1a\n")
	writeChunk(buf, "IHDR", header)
	writeChunk(buf, "PLTE", []byte{255, 255, 255, 0, 0, 0}) // white and black
	writeChunk(buf, "IDAT", pixels.Bytes())
	writeChunk(buf, "IEND", nil)
	return nil
}

// writeScanlines draws the code in the center, with the largest modules of whole pixels that fit.
func writeScanlines(w io.Writer, code *qr.Code, size int) error {
	scale := size / (code.Size + 2*qrMargin)
	margin := (size - scale*code.Size) / 2

	// The first byte of a line selects its filter; 0 is none.
	line := make([]byte, 1+(size+7)/8)
	for y := range size {
		if y >= margin && (y-margin)%scale == 0 {
			drawRow(line[1:], code, (y-margin)/scale, margin, scale)
		}
		if _, err := w.Write(line); err != nil {
			return err
		}
	}
	return nil
}

// drawRow sets bits to the pixels of a row of modules. Rows below the code are white.
func drawRow(bits []byte, code *qr.Code, row, margin, scale int) {
	clear(bits)
	for column := range code.Size {
		if !code.Black(column, row) {
			continue
		}

		left := margin + column*scale
		for x := left; x < left+scale; x++ {
			bits[x/8] |= 0x80 >> (x % 8)
		}
	}
}

// writeChunk writes the length of data, the chunk's type, data, and a checksum of the last two.
func writeChunk(buf *bytes.Buffer, chunkType string, data []byte) {
	buf.Write(binary.BigEndian.AppendUint32(nil, uint32(len(data))))

	start := buf.Len()
	buf.WriteString(chunkType)
	buf.Write(data)

	checksum := crc32.ChecksumIEEE(buf.Bytes()[start:])
	buf.Write(binary.BigEndian.AppendUint32(nil, checksum))
}
