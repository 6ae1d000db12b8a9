package links

import (
	"bufio"
	"bytes"
	"io"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

const (
	maxLines = 10_000
	maxLine  = 64 << 10 // bytes, without a receipt; fits the longest link with all but ASCII escaped
)

// line is one line of a batch. data is valid only until the next line is read.
type line struct {
	data []byte
	err  error // set if the line is blank or too long
}

var (
	errBlankLine = problem.Invalidf("the line is blank")
	errLongLine  = problem.BodyTooLarge.Errorf("the line has more than %d bytes", maxLine)
	errManyLines = problem.BodyTooLarge.Errorf("more than %d lines", maxLines)
	errOneString = problem.Invalidf("the body is one JSON string: send the lines as they are, one JSON object in each, without encoding them again")
)

// readBody is readLines, but returns errOneString if the body is a single line in quotes. Some generated clients
// encode a whole batch in that way, and would take the status 200 for success.
func readBody(input io.Reader, visit func(line)) error {
	reader := bufio.NewReaderSize(input, maxLine+2) // the size of readLines, which then adds no buffer
	first, err := reader.Peek(1)
	if err != nil && err != io.EOF {
		return err
	}
	isQuoted := string(first) == `"`

	count := 0
	err = readLines(reader, func(l line) {
		count++
		visit(l)
	})
	if err == nil && isQuoted && count == 1 {
		return errOneString
	}
	return err
}

// readLines splits the body of a batch into lines, and calls visit for each line in order. A line ends with \n, with
// \r\n, or with the end of the input. Blank lines at the end of the input are skipped. Only one line is in memory at a
// time.
//
// readLines returns errManyLines if there are more than maxLines lines. Any other error comes from input.
func readLines(input io.Reader, visit func(line)) error {
	reader := bufio.NewReaderSize(input, maxLine+2) // fits maxLine bytes and \r\n
	count, blanks := 0, 0
	for {
		data, long, err := readLine(reader)
		if err != nil && err != io.EOF {
			return err
		}

		atEnd := err == io.EOF
		next := checkLine(data, long)
		if next.err == errBlankLine {
			blanks++
		} else {
			count += blanks + 1
			if count > maxLines {
				return errManyLines
			}
			for ; blanks > 0; blanks-- {
				visit(line{err: errBlankLine})
			}
			visit(next)
		}

		if atEnd {
			return nil
		}
	}
}

// readLine returns the next line. If it is too long even with a receipt, readLine skips it.
func readLine(reader *bufio.Reader) (data []byte, long bool, err error) {
	data, err = reader.ReadSlice('\n')
	if err != bufio.ErrBufferFull {
		return data, false, err
	}
	data = bytes.Clone(data)
	for err == bufio.ErrBufferFull {
		var more []byte
		more, err = reader.ReadSlice('\n')
		long = long || len(data)+len(more) > maxLine+maxReceipt
		if !long {
			data = append(data, more...)
		}
	}
	return data, long, err
}

func checkLine(data []byte, long bool) line {
	data = bytes.TrimSuffix(bytes.TrimSuffix(data, []byte("\n")), []byte("\r"))
	data = strictjson.WithoutMark(data) // of any line, because a batch may consist of several files
	switch {
	case long:
		return line{err: errLongLine}
	case len(data) > maxLine && len(data)-len(receiptIn(data).Text) > maxLine:
		return line{data, errLongLine} // other lines may need its receipt
	case len(bytes.TrimSpace(data)) == 0:
		return line{err: errBlankLine}
	}
	return line{data: data}
}
