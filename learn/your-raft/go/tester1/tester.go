// Package tester stands in for the package that has had the persister since 2025.
package tester

import "lab/sim"

type Persister struct{ state, snapshot string }

func (p *Persister) Save(state, snapshot []byte) {
	sim.Saves()
	p.state, p.snapshot = string(state), string(snapshot)
}

func (p *Persister) ReadRaftState() []byte { return []byte(p.state) }
func (p *Persister) ReadSnapshot() []byte  { return []byte(p.snapshot) }
func (p *Persister) RaftStateSize() int    { return len(p.state) }
func (p *Persister) SnapshotSize() int     { return len(p.snapshot) }

// Annotations are for the course's own picture.

func ignore(...interface{}) {}

var (
	Annotate, AnnotatePoint, AnnotatePointColor                        = ignore, ignore, ignore
	AnnotateInfo, AnnotateInfoInterval                                 = ignore, ignore
	AnnotateInterval, AnnotateIntervalColor                            = ignore, ignore
	AnnotateContinuous, AnnotateContinuousColor, AnnotateContinuousEnd = ignore, ignore, ignore
)

func GetAnnotateTimestamp() int64  { return 0 }
func GetAnnotatorTimestamp() int64 { return 0 }
