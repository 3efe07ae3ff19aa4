//go:build go1.22

// The functions of math/rand/v2 can't be seeded, so these replace them.

package sim

import (
	seeded "math/rand"
	"math/rand/v2"
)

type seededSource struct{}

func (seededSource) Uint64() uint64 { return seeded.Uint64() }

var Random = rand.New(seededSource{})

func N[T ~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64](limit T) T {
	return T(Random.Int64N(int64(limit)))
}
