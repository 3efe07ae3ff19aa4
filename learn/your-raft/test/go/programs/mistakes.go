// The list makes the mistake that a command names.
package raft

import (
	"fmt"
	"log"
	"sync/atomic"
	"time"

	"6.5840/labgob"
)

type NoOp struct{ Term int }

var hoard [][]byte

func init()              { labgob.Register(NoOp{}) }
func extra() interface{} { return nil }
func recurse(n int) int  { return recurse(n+1) + 1 }

func (rf *Raft) Echo(args Note, reply *Note) {
	reply.Extra = fmt.Sprintf("%#v %d", args.Extra, args.hidden)
	return // answers
}

func (rf *Raft) Snapshot(index int, data []byte) {
	go rf.deliver(ApplyMsg{SnapshotValid: true, SnapshotIndex: index, Snapshot: data})
}

func (rf *Raft) CondInstallSnapshot(_, index int, _ []byte) bool { return index > 1 }

func (rf *Raft) onStart(command string) {
	switch command {
	case "echo":
		reply := Note{Count: 7}
		rf.peers[1].Call("Raft.Echo", Note{Extra: NoOp{3}, hidden: 1}, &reply)
		fmt.Println(reply.Extra, reply.Count)
	case "disk":
		fmt.Print(rf.disk.ReadSnapshot() == nil)
	case "panic":
		fmt.Print(rf.list[5])
	case "fatal":
		log.Fatalf("bad %d", 1)
	case "deadlock":
		rf.mu.Lock() // twice
	case "leak":
		go func() { rf.mu.Lock() }()
		time.Sleep(time.Millisecond)
	case "poll":
		var done int32
		time.AfterFunc(20*time.Millisecond, func() { atomic.StoreInt32(&done, 1) })
		for atomic.LoadInt32(&done) == 0 {
		}
	case "count":
		for i := 0; i < 1; i *= 2 {
		}
	case "print":
		for text := fmt.Sprintf("again%9999s", ""); ; {
			print(text)
		}
	case "hoard":
		for {
			hoard = append(hoard, make([]byte, 600<<20))
		}
	case "litter":
		hoard = [][]byte{make([]byte, 40<<20)}
	case "recurse":
		recurse(0)
	case "A": // This is the first command of every run.
	again:
		goto again
	}
}
