/** Opens what `write-auth` has stored, and prints its users and roles, and what each may do. */
import { post, signIn, startServer } from "./lone-server.js";
import { holdfast, pretendDate, print } from "./surroundings.js";
const ALL = { key: btoa("\0"), range_end: btoa("\0") };
async function printAccounts(server) {
    const root = await signIn(server, "root");
    print("status", await post(server, "auth/status", {}, root));
    const { users } = await post(server, "auth/user/list", {}, root);
    for (const name of users) {
        print(`user ${name}`, await post(server, "auth/user/get", { name }, root));
    }
    const { roles } = await post(server, "auth/role/list", {}, root);
    for (const role of roles) {
        print(`role ${role}`, await post(server, "auth/role/get", { role }, root));
    }
    print("keys", await post(server, "kv/range", ALL, root));
}
async function printRights(server, name, token) {
    const rights = [];
    for (const key of ["app/a", "inbox", "secret"]) {
        for (const call of ["range", "put"]) {
            const { code } = await post(server, `kv/${call}`, { key: btoa(key) }, token);
            if (code === undefined)
                rights.push(`${call} ${key}`);
        }
    }
    print(`${name} may`, rights);
}
pretendDate("2026-01-01T00:10Z");
await holdfast("snapshot", "restore", "auth/backup.snap", "auth/backup");
for (const name of ["log", "snapshots", "backup"]) {
    console.log(`# ${name}`);
    const server = await startServer(`auth/${name}`);
    await printAccounts(server);
    await printRights(server, "ann", await signIn(server, "ann"));
    await printRights(server, "bob", await signIn(server, "bob", "changed"));
    await printRights(server, "a stranger");
    for (const user of ["bob", "gone", "certified"]) {
        print(`${user} gets in with a first password`, (await signIn(server, user)) !== undefined);
    }
    print("problems", server.status().machineProblems ?? []);
    await server.close();
}
