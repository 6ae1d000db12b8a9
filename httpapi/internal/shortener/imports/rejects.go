package imports

import (
	"context"
	"io"
	"strings"
	"unicode"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
)

// Rejects is POST /v1/imports/rejects.
func (h *Handler) Rejects(_ context.Context, c echo.Context) error {
	return h.serve(c, func(u *upload, s *summary) error {
		if s.Fault != "" {
			return problem.Invalidf("%s", s.Fault)
		}

		for i := range u.refused {
			if i < 0 || i >= s.rows {
				return problem.Field("refused").Invalidf("row %d: want 0 to %d", i, s.rows-1)
			}
		}

		ctx := c.Request().Context()
		f, err := u.open(ctx)
		if err != nil {
			return refusal(ctx, err)
		}

		c.Response().Header().Set("Content-Disposition", `attachment; filename="rejects`+f.Rejects(nil).Extension()+`"`)
		return stream(c, respond.TypeText, func(w io.Writer) error {
			rejects := f.Rejects(w)
			return eachRow(ctx, f, func(i int, row linkfile.Row) error {
				reason, refused := u.refused[i]
				if !refused && row.Fault == nil {
					return nil
				}
				if !refused {
					reason = row.Fault.Error()
				}
				return rejects.Add(row, oneLine(reason))
			})
		})
	})
}

func oneLine(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || unicode.IsControl(r) }), " ")
}
