// Randomness must depend on the seed, but not on what the program prints.
//
// The runtime draws the order of a select or of a map from generators that it also uses for its
// caches, for example when a stack grows inside Printf. So an added print would change later
// selects. To prevent that, the generators are set back to a saved state before each select and
// range. Their place in the record of the thread differs between versions of Go, and is found by
// looking which words change when numbers are drawn.

package sim

import (
	"math/rand"
	"time"
)

type savedWord struct {
	address *uint64
	value   uint64
}

var (
	// Until Begin, the seed comes from the clock, which differs between servers.
	seed       = uint64(time.Now().UnixNano())
	generators []savedWord
	never      = make(chan bool)
	smallMap   = map[int]bool{0: true, 1: true}
)

func init() {
	rand.Seed(int64(seed))
	draw(1000) // The first draws may grow the stack, which changes other words.
	thread := currentThread()
	before := *thread
	var hasChanged [len(before)]bool
	for round := 0; round < 100; round++ {
		draw(7)
		for i := range thread {
			hasChanged[i] = hasChanged[i] || thread[i] != before[i]
		}
	}
	for i := range thread {
		if hasChanged[i] {
			generators = append(generators, savedWord{&thread[i], thread[i]})
		}
	}
}

func draw(times int) {
	for ; times > 0; times-- {
		select {
		case <-never:
		case <-never:
		default:
		}
		for range smallMap {
			break
		}
	}
}

// Begin seeds a life.
func Begin(lifeSeed uint64) {
	seed = lifeSeed
	rand.Seed(int64(seed))
	advance(int(seed % 256))
}

// Selects runs before each select.
func Selects() { advance(1) }

func advance(draws int) {
	reserveStack(0)
	Ranges()
	draw(draws)
	for i := range generators {
		generators[i].value = *generators[i].address
	}
}

// Ranges runs before each range. It draws nothing, as the loop may be part of a print.
func Ranges() {
	reserveStack(0)
	for _, word := range generators {
		*word.address = word.value
	}
}

// reserveStack makes the stack grow now, if it would otherwise do so just before a draw.
//
//go:noinline
func reserveStack(index int) byte {
	var space [1024]byte
	return space[index]
}

// Seed replaces rand.Seed, and does nothing. In the course's tests all servers share a generator,
// so they draw different timeouts even from a constant seed.
func Seed(int64) {}

// NewSource replaces rand.NewSource for the same reason.
func NewSource(given int64) rand.Source { return rand.NewSource(given + int64(seed)) }
