// Pauses replace the preemption that WebAssembly lacks.

package sim

import "time"

// A PlannedPause is a place that the plan has turned on. It is Pause in src/subject.ts.
type PlannedPause struct {
	Place, LongestMs int
	Only             []int
	// Salt comes from the place's name, because edits elsewhere change the place's number.
	Salt   uint64
	visits int
}

const (
	spinsMax     = 300
	spinSleep    = 5 * time.Millisecond
	spinSleepMax = 200 * time.Millisecond
	countsMax    = 10_000_000
)

var (
	// Pauses is the plan of this life.
	Pauses        []PlannedPause
	pausesBegun   int
	spins, counts int
	spinners      int
)

// Pause runs before each Lock and send, and after each Unlock.
func Pause(place int) {
	for i := range Pauses {
		if planned := &Pauses[i]; planned.Place == place && goroutineID() != observer {
			planned.visit()
			return
		}
	}
}

func (planned *PlannedPause) visit() {
	planned.visits++
	isAllowed := planned.Only == nil
	for _, visit := range planned.Only {
		isAllowed = isAllowed || visit == planned.visits
	}
	// A hash instead of a generator keeps this pause the same when shrinking removes others.
	hash := ((seed^planned.Salt)<<32 + uint64(planned.visits)) * 0x9e3779b97f4a7c15
	hash = (hash ^ hash>>29) * 0xbf58476d1ce4e5b9 >> 33
	if !isAllowed || hash&1 == 1 || planned.LongestMs < 1 {
		return
	}
	pausesBegun++
	id, ms := pausesBegun, 1+int(hash>>1)%planned.LongestMs
	Emit(Here(), "pause", `"id":%d,"place":%d,"visit":%d,"ms":%d`, id, planned.Place, planned.visits, ms)
	CheckState()
	time.Sleep(time.Duration(ms) * time.Millisecond)
	Emit(Here(), "resume", `"id":%d,"place":%d`, id, planned.Place)
	CheckState()
}

// Spins runs in each turn of a loop that may be waiting for something. A busy wait works on real
// threads, but here it would stop the clock and all other goroutines.
func Spins() {
	if spins++; spins%spinsMax == 0 && spinClock.hasStood() {
		// Like real threads, many spinning goroutines slow each other down. That limits the steps.
		spinners++
		sleep := time.Duration(spinners) * spinSleep
		if sleep > spinSleepMax {
			sleep = spinSleepMax
		}
		time.Sleep(sleep)
		spinners--
		spinClock.hasStood()
	}
}

// Counts runs in each turn of a loop with a counter. The panic gives an endless one a story.
func Counts() {
	if counts++; counts%countsMax == 0 && countClock.hasStood() {
		panic("this loop never ends")
	}
}

type stopwatch struct{ last time.Time }

var spinClock, countClock stopwatch

// hasStood reports whether no time has passed since the previous call.
func (watch *stopwatch) hasStood() bool {
	before := watch.last
	watch.last = time.Now()
	return watch.last.Equal(before)
}
