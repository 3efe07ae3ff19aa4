/**
 * Opens what `write-atomic` has stored, a year later, and lets its pending timers fire. The state
 * shows that failed commands were undone, and that each command draws what it drew at first.
 */
var __addDisposableResource = (this && this.__addDisposableResource) || function (env, value, async) {
    if (value !== null && value !== void 0) {
        if (typeof value !== "object" && typeof value !== "function") throw new TypeError("Object expected.");
        var dispose, inner;
        if (async) {
            if (!Symbol.asyncDispose) throw new TypeError("Symbol.asyncDispose is not defined.");
            dispose = value[Symbol.asyncDispose];
        }
        if (dispose === void 0) {
            if (!Symbol.dispose) throw new TypeError("Symbol.dispose is not defined.");
            dispose = value[Symbol.dispose];
            if (async) inner = dispose;
        }
        if (typeof dispose !== "function") throw new TypeError("Object not disposable.");
        if (inner) dispose = function() { try { inner.call(this); } catch (e) { return Promise.reject(e); } };
        env.stack.push({ value: value, dispose: dispose, async: async });
    }
    else if (async) {
        env.stack.push({ async: true });
    }
    return value;
};
var __disposeResources = (this && this.__disposeResources) || (function (SuppressedError) {
    return function (env) {
        function fail(e) {
            env.error = env.hasError ? new SuppressedError(e, env.error, "An error was suppressed during disposal.") : e;
            env.hasError = true;
        }
        var r, s = 0;
        function next() {
            while (r = env.stack.pop()) {
                try {
                    if (!r.async && s === 1) return s = 0, env.stack.push(r), Promise.resolve().then(next);
                    if (r.dispose) {
                        var result = r.dispose.call(r.value);
                        if (r.async) return s |= 2, Promise.resolve(result).then(next, function(e) { fail(e); return next(); });
                    }
                    else s |= 1;
                }
                catch (e) {
                    fail(e);
                }
            }
            if (s === 1) return env.hasError ? Promise.reject(env.error) : Promise.resolve();
            if (env.hasError) throw env.error;
        }
        return next();
    };
})(typeof SuppressedError === "function" ? SuppressedError : function (error, suppressed, message) {
    var e = new Error(message);
    return e.name = "SuppressedError", e.error = error, e.suppressed = suppressed, e;
});
import { open } from "holdfast";
import { billing, upgradedBilling } from "./billing.js";
import { holdfast, pretendDate, print, until } from "./surroundings.js";
const TIMERS = ["tomorrow", "repeating", "failed", "receipt for a stranger", "of a failed command"];
async function machineFacts(member) {
    const { accounts, notes } = await member.ask.all();
    const timers = [];
    for (const key of TIMERS)
        if (await member.do.cancel(key))
            timers.push(key);
    const { versions, machineProblems = [] } = member.status();
    const isAtomic = versions?.isAtomic;
    return { ...Object.fromEntries(accounts), notes, timers, isAtomic, problems: machineProblems };
}
async function read(name) {
    const env_1 = { stack: [], error: void 0, hasError: false };
    try {
        const member = __addDisposableResource(env_1, await open({ dir: `atomic/${name}`, machine: upgradedBilling() }), true);
        await until(async () => (await member.ask.all()).notes.includes("soon"));
        // From format 8 on, this timer stays after its command has thrown, and counts as a problem.
        await member.do.cancel("fails soon");
        const history = await member.schedules.history("invoices");
        return {
            ...(await machineFacts(member)),
            keys: (await member.kv.list({ prefix: "jobs/" })).map(({ key, value }) => [key, value]),
            "the job that is remembered forever runs": await member.once("jobs/forever", () => { }),
            "the job whose mark was made to last runs": await member.once("jobs/made to last", () => { }),
            "open failures": (await member.schedules.list())[0]?.openFailures,
            "oldest failure": history.at(-1)?.dueAt,
            dismissed: (await member.schedules.dismiss("invoices")).length,
        };
    }
    catch (e_1) {
        env_1.error = e_1;
        env_1.hasError = true;
    }
    finally {
        const result_1 = __disposeResources(env_1);
        if (result_1)
            await result_1;
    }
}
async function readBackup() {
    await holdfast("snapshot", "restore", "atomic/backup.snap", "atomic/backup");
    return await read("backup");
}
async function readLoose() {
    const env_2 = { stack: [], error: void 0, hasError: false };
    try {
        const member = __addDisposableResource(env_2, await open({ dir: "atomic/loose", machine: billing({ atomic: false }) }), true);
        return await machineFacts(member);
    }
    catch (e_2) {
        env_2.error = e_2;
        env_2.hasError = true;
    }
    finally {
        const result_2 = __disposeResources(env_2);
        if (result_2)
            await result_2;
    }
}
pretendDate("2027-01-01T00:10Z");
// All wait for their timers at the same time.
const all = await Promise.all([read("log"), read("snapshots"), readBackup(), readLoose()]);
for (const [at, name] of ["log", "snapshots", "backup", "not atomic"].entries()) {
    console.log(`# ${name}`);
    for (const [label, value] of Object.entries(all[at] ?? {}))
        print(label, value);
}
