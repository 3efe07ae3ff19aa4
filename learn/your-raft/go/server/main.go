// Server is one life of one server, as a WebAssembly program. The host calls its function "step"
// with each input. It finds the lab's types by reflection, so it fits every edition.
package main

import (
	"encoding/json"
	"reflect"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall/js"

	"lab/labrpc"
	"lab/sim"
	student "lab/student"
)

// settings is Make in src/subject.ts, with the server's id and the rules of the edition.
type settings struct {
	Me, Size, SnapshotEvery                     int
	Seed                                        uint64
	Pauses                                      []sim.PlannedPause
	Disk                                        struct{ State, Snapshot []byte }
	IsDetailed, HasSnapshots, AsksBeforeInstall bool
}

type labRaft interface {
	Start(interface{}) (int, int, bool)
	GetState() (int, bool)
}

type labPersister interface {
	ReadRaftState() []byte
}

var (
	life      settings
	raft      labRaft
	persister labPersister
	// made is closed when Make has returned.
	made = make(chan bool)
)

func main() {
	// A collection reorders goroutines, so the host asks for one while they all wait.
	debug.SetGCPercent(-1)
	runtime.MemProfileRate = 0
	findIndexField(reflect.TypeOf(student.Make).In(3).Elem())
	labrpc.Register(reflect.TypeOf(&student.Raft{}))
	// Every life starts from a copy of this memory, so the caches of the encoders are filled now.
	sim.JSON(life)
	decodeSnapshot(encodeSnapshot([]interface{}{""}))
	js.Global().Set("step", js.FuncOf(func(_ js.Value, args []js.Value) interface{} {
		go step(args[0].String())
		return nil
	}))
	select {}
}

// step takes four words: the kind of the input, an id, a message and a text.
func step(input string) {
	words := strings.SplitN(input, " ", 4)
	id, _ := strconv.Atoi(words[1])
	wire, text := words[2], words[3]
	switch words[0] {
	case "make":
		launch(text)
	case "request":
		<-made
		labrpc.Handle(raft, id, text, wire)
	case "return":
		labrpc.Return(id, wire)
	case "start":
		<-made
		if index, term, isLeader := raft.Start(text); isLeader {
			sim.Emit(sim.Here(), "started", `"command":%s,"index":%d,"term":%d`, sim.JSON(text), index, term)
		}
		sim.CheckState()
	case "calm":
		sim.Pauses = nil
	case "collect":
		// Prints change when this is needed, so it must leave no trace. After a plain runtime.GC,
		// the runtime would release the memory bit by bit, with timers of its own.
		debug.FreeOSMemory()
	case "disk":
		state, snapshot := persister.ReadRaftState(), []byte(nil)
		if reader, ok := persister.(interface{ ReadSnapshot() []byte }); ok {
			snapshot = reader.ReadSnapshot()
		}
		sim.Emit(sim.Origin{}, "answer", `"state":%s,"snapshot":%s`, sim.JSON(state), sim.JSON(snapshot))
	case "stacks":
		dump := make([]byte, 8<<20)
		dump = dump[:runtime.Stack(dump, true)]
		sim.Emit(sim.Origin{}, "answer", `"dump":%s,"held":%s`, sim.JSON(string(dump)), sim.JSON(sim.Held))
	}
}

func launch(text string) {
	if err := json.Unmarshal([]byte(text), &life); err != nil {
		panic(err)
	}
	create := reflect.ValueOf(student.Make)
	persister = reflect.New(create.Type().In(2).Elem()).Interface().(labPersister)
	switch persister := persister.(type) {
	case interface{ Save(_, _ []byte) }:
		persister.Save(life.Disk.State, life.Disk.Snapshot)
	case interface{ SaveStateAndSnapshot(_, _ []byte) }:
		persister.SaveStateAndSnapshot(life.Disk.State, life.Disk.Snapshot)
	case interface{ SaveRaftState([]byte) }:
		persister.SaveRaftState(life.Disk.State)
		if saver, ok := persister.(interface{ SaveSnapshot([]byte) }); ok {
			saver.SaveSnapshot(life.Disk.Snapshot)
		}
	default:
		panic("the persister has none of Save, SaveStateAndSnapshot and SaveRaftState")
	}
	peers := make([]*labrpc.ClientEnd, life.Size)
	for to := range peers {
		peers[to] = &labrpc.ClientEnd{To: to}
	}
	sim.ApplyCh = reflect.MakeChan(reflect.ChanOf(reflect.BothDir, create.Type().In(3).Elem()), 0)
	sim.Pauses, sim.IsDetailed = life.Pauses, life.IsDetailed
	if life.SnapshotEvery > 0 && len(life.Disk.Snapshot) > 0 {
		restore(sim.Origin{}, nil, life.Disk.Snapshot)
	}
	go serve()
	sim.Begin(life.Seed)
	args := []reflect.Value{reflect.ValueOf(peers), reflect.ValueOf(life.Me), reflect.ValueOf(persister), sim.ApplyCh}
	raft = create.Call(args)[0].Interface().(labRaft)
	close(made)
	sim.Watch(raft)
	sim.Observe(raft.GetState)
}
