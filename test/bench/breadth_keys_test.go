package bench

import (
	"slices"
	"strconv"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

var keySubject = subject{"keys", stockKeys, []useCase{
	{"keys-take-one", "key", manyCalls, takeOneKey},
	{"keys-take-idempotent", "key", manyCalls, func(s *scene) step { return takeKeysOnce(s, "default", 1, s.word()) }},
	{"keys-take", "key", fewCalls, takeManyKeys},
	{"keys-pool", "key", 1, takeFromPool},
	{"keys-inspect", "key", manyCalls, inspectKey},
	{"keys-replay", "key", fewCalls, replayKeys},
	{"keys-return", "key", 1, returnKeys},
	{"keys-exclude", "key", 1, excludeKeys},
}}

// keyCount is the number of keys or codes in a call for many.
func (s *scene) keyCount() int { return 10 * s.size }

// stockKeys issues keys, and excludes up to a tenth of the key space "pins".
func stockKeys(s *scene) {
	s.createNumberSpace("pins", 6)
	check.NoError(s.t, errOf(s.api.Exclude(s.ctx, "pins", s.numbers(6))))
	s.keys = s.take("default", s.keyCount()).Keys
}

func (s *scene) createNumberSpace(name string, length int) {
	space := client.NewKeyspace{Name: name, Alphabet: "digits", Length: length, Standalone: true}
	check.NoError(s.t, errOf(s.api.CreateKeyspace(s.ctx, space)))
}

func (s *scene) numbers(length int) []string {
	numbers := make([]string, s.keyCount())
	for i := range numbers {
		numbers[i] = s.text("0123456789", length)
	}
	return numbers
}

func (s *scene) take(keyspace string, n int, opts ...client.Option) client.Keys {
	taken, err := s.api.Take(s.ctx, keyspace, n, opts...)
	check.NoError(s.t, err)
	return taken
}

func takeOneKey(s *scene) step   { return takeDefaultKeys(s, 1) }
func takeManyKeys(s *scene) step { return takeDefaultKeys(s, s.keyCount()) }

func takeDefaultKeys(s *scene, n int) step {
	return step{
		items:    n,
		requests: s.request("POST /v1/keys", fields{"count": n}),
		command:  []string{"keys", "take", "-n", strconv.Itoa(n)},
		inGo:     func() error { return errOf(s.api.Take(s.ctx, "default", n)) },
		script:   script("take", nil, n),
	}
}

func takeKeysOnce(s *scene, keyspace string, n int, id string) step {
	return step{
		items:    n,
		requests: withIdempotencyKey(s.request("POST /v1/keys", fields{"keyspace": keyspace, "count": n}), id),
		command:  []string{"keys", "take", "-n", strconv.Itoa(n), "--keyspace", keyspace, "--idempotency-key", id},
		inGo:     func() error { return errOf(s.api.Take(s.ctx, keyspace, n, client.WithIdempotencyKey(id))) },
		script:   script("take", fields{"keyspace": keyspace, "idempotency_key": id}, n),
	}
}

// replayKeys repeats a request in the key space with exclusions.
func replayKeys(s *scene) step {
	const id = "replayed"
	n := s.keyCount() / 2
	s.take("pins", n, client.WithIdempotencyKey(id))
	return takeKeysOnce(s, "pins", n, id)
}

// takeFromPool takes single keys from a new pool. The bare request takes them all at once.
func takeFromPool(s *scene) step {
	n := s.keyCount()
	return step{
		items:    n,
		requests: s.request("POST /v1/keys", fields{"count": n}),
		script:   script("pool", nil, n),
		inGo: func() error {
			pool, err := s.api.NewPool(client.PoolConfig{})
			for i := 0; i < n && err == nil; i++ {
				_, err = pool.Take(s.ctx)
			}
			if err != nil {
				return err
			}
			return errOf(pool.Close(s.ctx))
		},
	}
}

func inspectKey(s *scene) step {
	key := s.anyKey()
	return step{
		requests: s.request("GET /v1/keys/"+key, nil),
		command:  []string{"keys", "inspect", key},
		inGo:     func() error { return errOf(s.api.Inspect(s.ctx, "default", key)) },
		script:   script("inspect", nil, key),
	}
}

func returnKeys(s *scene) step {
	taken := s.take("default", s.keyCount())
	return step{
		items:    len(taken.Keys),
		requests: s.pages("POST /v1/keys/return", fields{"receipt": taken.Receipt, "keys": taken.Keys}, "returned"),
		command:  []string{"keys", "return", "--from", s.file(".json", jsonLines(taken))},
		inGo:     func() error { return errOf(s.api.Return(s.ctx, taken.Receipt, taken.Keys)) },
		script:   script("return_keys", nil, taken.Receipt, taken.Keys),
	}
}

// excludeKeys uses a new key space, so that no interface pays for the exclusions of another.
func excludeKeys(s *scene) step {
	keyspace, keys := s.word(), s.numbers(10)
	s.createNumberSpace(keyspace, 10)

	var requests []request
	for part := range slices.Chunk(keys, client.MaxExclude) {
		requests = append(requests, s.request("POST /v1/keys/exclude", fields{"keyspace": keyspace, "keys": part})...)
	}

	return step{
		items:    len(keys),
		requests: requests,
		command:  []string{"keys", "exclude", s.file(".txt", []byte(strings.Join(keys, "\n"))), "--keyspace", keyspace, "--yes"},
		inGo:     func() error { return errOf(s.api.Exclude(s.ctx, keyspace, keys)) },
		script:   script("exclude", fields{"keyspace": keyspace}, keys),
	}
}
