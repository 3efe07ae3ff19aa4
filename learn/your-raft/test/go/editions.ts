/** Lays out the programs in `programs` as the editions of the lab do. None of them is Raft. */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";

/** The text of each file, by its path from the folder of the solution. */
export type Files = Record<string, string>;

const MESSAGE = `type ApplyMsg struct {
  CommandValid, SnapshotValid bool
  Command interface{}
  CommandIndex, SnapshotIndex, SnapshotTerm int
  Snapshot []byte
}`;
const PERSISTER = `type Persister struct{ state, snapshot []byte }
func (p *Persister) Save(state, snapshot []byte) { p.state, p.snapshot = state, snapshot }
func (p *Persister) ReadRaftState() []byte { return p.state }
func (p *Persister) ReadSnapshot() []byte { return p.snapshot }`;

/** Reads one of the programs. */
export function program(name: string): string {
  return readFileSync(new URL(`../../../test/go/programs/${name}`, import.meta.url), "utf8");
}

/** Finds the line of a program that has this text. */
export function lineOf(name: string, text: string): string {
  return `${name}:${
    program(name)
      .split("\n")
      .findIndex((line) => line.includes(text)) + 1
  }`;
}

/** Writes `list.go` and the given files in a year's layout. Returns the folder of the solution. */
export function layOut(top: string, year: number, given: Files): string {
  const folder = path.join(top, "my labs", "src", year < 2025 ? "raft" : "raft1");
  const prefix = { 2018: "", 2020: "../", 2021: "6.824", 2022: "6.824" }[year] ?? "6.5840";
  for (const [name, text] of Object.entries({
    "list.go": program("list.go"),
    ...courseFiles(year),
    ...given,
  })) {
    const file = path.join(folder, name);
    const renamed = text.replaceAll(year < 2021 ? "6.5840/" : "6.5840", prefix);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(
      file,
      year < 2023 ? renamed.replaceAll("Save(", "SaveStateAndSnapshot(") : renamed,
    );
  }
  return folder;
}

/** The testers only have the names that tell the editions apart, and don't compile. */
function courseFiles(year: number): Files {
  const names = [
    "CommandValid",
    year >= 2021 && "SnapshotValid",
    year >= 2022 && "ingestSnap",
    (year === 2021 || year === 2022) && "CondInstallSnapshot",
  ];
  const tester = `package raft\nimport "testing"\nfunc rfsrv(*testing.T) { use(${names.filter(Boolean)}) }`;
  if (year < 2025) {
    const files = { "config.go": tester, "persister.go": `package raft\n${MESSAGE}\n${PERSISTER}` };
    return year < 2021 ? files : { ...files, "../go.mod": "module 6.5840\ngo 1.15\n" };
  }
  return {
    "../go.mod": "module 6.5840\ngo 1.22\nrequire example.invalid/checker v1.0.0\n",
    "../raftapi/raftapi.go": `package raftapi\n${MESSAGE}`,
    "server.go": tester,
    "proxy.go": tester,
    "test.go": tester,
    "names.go": `package raft
      import ("6.5840/raftapi"; "6.5840/tester1")
      type (ApplyMsg = raftapi.ApplyMsg; Persister = tester.Persister)
      func init() { tester.Annotate("a", "b", "c") }`,
  };
}
