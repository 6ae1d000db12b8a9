package await

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/internal/cancelable"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A reader that comes while a round is under way waits for the next one: the
// round under way may have asked before the reader's question.
func TestRoundsAReaderNeverJoinsARoundThatHasBegun(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var r Rounds
		var begun uint64
		release := make(chan struct{})
		ask := func() (uint64, error) {
			begun++
			index := begun
			<-release
			return index, nil
		}
		answers := make(chan uint64, 10)
		reader := func() {
			index, err := r.Do(t.Context(), ask)
			if err != nil {
				t.Errorf("Do = %v, want no error", err)
			}
			answers <- index
		}
		go reader()
		synctest.Wait() // the first round is under way
		for range 5 {
			go reader()
		}
		synctest.Wait()
		release <- struct{}{}
		if got := <-answers; got != 1 {
			t.Fatalf("the first reader got the answer of round %d, want round 1", got)
		}
		synctest.Wait()
		select {
		case got := <-answers:
			t.Fatalf("a later reader got %d from the first round, want it to wait for the second", got)
		default:
		}
		release <- struct{}{}
		for range 5 {
			if got := <-answers; got != 2 {
				t.Fatalf("a later reader got the answer of round %d, want round 2", got)
			}
		}
		if begun != 2 {
			t.Fatalf("got %d rounds for six readers, want 2", begun)
		}
	})
}

// Under any interleaving a reader is told at least what was true when it asked.
func TestRoundsAnswersAreNeverOlderThanTheQuestion(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		delays := rapid.SliceOfN(rapid.IntRange(0, 20), 1, 40).Draw(rt, "delays")
		asking := rapid.IntRange(0, 10).Draw(rt, "asking")
		check.Bubble(t, func(t *testing.T) {
			var r Rounds
			start := time.Now()
			now := func() uint64 { return uint64(time.Since(start)) }
			var all sync.WaitGroup
			for _, d := range delays {
				all.Go(func() {
					cancelable.Sleep(t.Context(), time.Duration(d))
					asked := now()
					told, err := r.Do(t.Context(), func() (uint64, error) {
						truth := now()
						cancelable.Sleep(t.Context(), time.Duration(asking))
						return truth, nil
					})
					if err != nil || told < asked {
						t.Errorf("asked at %d: Do = %d, %v; want an answer that is not older", asked, told, err)
					}
				})
			}
			all.Wait()
		})
	})
}

func TestRoundsGiveUpAndFail(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var r Rounds
		release := make(chan struct{})
		failed := errors.New("failed")
		ask := func() (uint64, error) {
			<-release
			return 0, failed
		}
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := r.Do(short, ask); !errors.Is(err, failure.ErrNoLeader) {
			t.Errorf("after the reader's deadline: Do = %v, want ErrNoLeader", err)
		}
		close(release)
		if _, err := r.Do(t.Context(), ask); !errors.Is(err, failed) {
			t.Errorf("after a failed round: Do = %v, want %v", err, failed)
		}
	})
}
