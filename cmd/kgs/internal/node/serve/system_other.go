//go:build !unix

package serve

import (
	"errors"
	"time"
)

func maxOpenFiles() (uint64, error) { return 0, errors.ErrUnsupported }

func monotonicClock() (time.Duration, error) { return 0, errors.ErrUnsupported }
