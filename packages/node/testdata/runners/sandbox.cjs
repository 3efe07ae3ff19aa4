// Runs the scenario as Jest would: in a realm of its own, with a `require` that can't load ES
// modules, and with fake timers that never fire. Start it with --no-experimental-require-module.

const { readFileSync } = require("node:fs");
const { createRequire, isBuiltin } = require("node:module");
const vm = require("node:vm");

const fake = Object.assign(() => {}, { clock: {} });
const context = vm.createContext({ Uint8Array, ArrayBuffer, Symbol });
const inside = vm.runInContext("globalThis", context);
for (const name of Object.getOwnPropertyNames(globalThis)) {
  if (/^(set|clear)[A-Z]/.test(name)) context[name] = fake;
  else if (!(name in inside)) context[name] = globalThis[name];
}
context.process = Object.create(process, { nextTick: { value: fake } });
vm.runInContext("Date = class ClockDate extends Date { static now = () => 1e12 }", context);

const modules = new Map();
function load(name, from = __filename) {
  if (isBuiltin(name)) return require(name);
  const file = createRequire(from).resolve(name);
  if (!modules.has(file)) {
    const options = { filename: file, parsingContext: context };
    const run = vm.compileFunction(
      readFileSync(file, "utf8"),
      ["module", "exports", "require"],
      options,
    );
    const module = { exports: {} };
    modules.set(file, module);
    run(module, module.exports, (other) => load(other, file));
  }
  return modules.get(file).exports;
}

const { useRealCluster, useTestCluster } = load("./scenario.cjs");
useRealCluster(load("holdfast"), load("holdfast/server"))
  .then(() => useTestCluster(load("holdfast"), load("holdfast/sim")))
  .then(() => console.log("done"));
