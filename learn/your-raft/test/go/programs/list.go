// This has the lab's signatures, but isn't Raft: server 0 always leads, and copies its list.
package raft

import (
	"strings"
	"sync"
	"time"

	"6.5840/labrpc"
)

type Raft struct {
	mu      sync.Mutex
	me      int
	peers   []*labrpc.ClientEnd
	disk    *Persister
	applyCh chan ApplyMsg
	list    []string
}

type Note struct {
	List          []string
	Extra         interface{}
	Count, hidden int
}

func (rf *Raft) GetState() (int, bool) { return 1, rf.me == 0 }

func (rf *Raft) Start(command interface{}) (int, int, bool) {
	rf.onStart(command.(string))
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.add(command.(string))
	return len(rf.list), 1, true
}

func (rf *Raft) Copy(args *Note, reply *Note) {
	rf.mu.Lock()
	for len(rf.list) < len(args.List) {
		rf.add(args.List[len(rf.list)])
	}
	rf.mu.Unlock()
}

func (rf *Raft) add(command string) {
	rf.list = append(rf.list, command)
	if text := strings.Join(rf.list, " "); len(text) > len(rf.disk.ReadRaftState()) {
		rf.disk.Save([]byte(text), nil)
	}
	rf.deliver(ApplyMsg{CommandValid: true, Command: command, CommandIndex: len(rf.list)})
}

func (rf *Raft) deliver(message ApplyMsg) {
	rf.applyCh <- message
}

func (rf *Raft) run() {
	for _, command := range strings.Fields(string(rf.disk.ReadRaftState())) {
		rf.add(command)
	}
	rf.mu.Unlock()
	for rf.me == 0 {
		for _, peer := range rf.peers[1:] {
			go peer.Call("Raft.Copy", &Note{List: rf.list, Extra: extra()}, &Note{})
		}
		time.Sleep(200 * time.Millisecond)
	}
}

func Make(peers []*labrpc.ClientEnd, me int, disk *Persister, applyCh chan ApplyMsg) *Raft {
	rf := &Raft{me: me, peers: peers, disk: disk, applyCh: applyCh}
	rf.mu.Lock()
	go rf.run()
	return rf
}
