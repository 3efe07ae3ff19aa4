/** Prints the names that exist at run time: exports, commands and their flags, HTTP routes. */
var __rewriteRelativeImportExtension = (this && this.__rewriteRelativeImportExtension) || function (path, preserveJsx) {
    if (typeof path === "string" && /^\.\.?\//.test(path)) {
        return path.replace(/\.(tsx)$|((?:\.d)?)((?:\.[^./]+?)?)\.([cm]?)ts$/i, function (m, tsx, d, ext, cm) {
            return tsx ? preserveJsx ? ".jsx" : ".js" : d && (!ext || !cm) ? m : (d + ext + "." + cm.toLowerCase() + "js");
        });
    }
    return path;
};
import { readdirSync, readFileSync } from "node:fs";
import { startServer } from "./lone-server.js";
import { holdfast } from "./surroundings.js";
const ROUTES = {
    GET: "health status store machine metrics events version livez readyz",
    POST: `history keys v3/watch v3/maintenance/alarm v3/maintenance/status
    v3/kv/range v3/kv/put v3/kv/deleterange v3/kv/txn v3/kv/compaction
    v3/lease/grant v3/lease/keepalive v3/lease/revoke v3/lease/timetolive v3/lease/leases
    v3/kv/lease/revoke v3/kv/lease/timetolive v3/kv/lease/leases v3beta/kv/range
    v3/auth/authenticate v3/auth/status v3/auth/enable v3/auth/disable
    v3/auth/user/add v3/auth/user/delete v3/auth/user/changepw v3/auth/user/grant
    v3/auth/user/revoke v3/auth/user/get v3/auth/user/list
    v3/auth/role/add v3/auth/role/delete v3/auth/role/grant v3/auth/role/revoke
    v3/auth/role/get v3/auth/role/list
    v3/cluster/member/list v3/cluster/member/add v3/cluster/member/remove
    v3/cluster/member/update v3/cluster/member/promote
    v3/election/campaign v3/election/proclaim v3/election/resign v3/election/leader
    v3/election/observe v3/lock/lock v3/lock/unlock
    v3/maintenance/transfer-leadership v3/maintenance/downgrade v3/maintenance/defragment
    v3/maintenance/hash v3/maintenance/hashkv v3/maintenance/snapshot`,
};
const scoped = readdirSync("node_modules/@holdfast").map((name) => `@holdfast/${name}`);
for (const name of ["holdfast", ...scoped]) {
    const manifest = JSON.parse(readFileSync(`node_modules/${name}/package.json`, "utf8"));
    if (manifest.private === true)
        continue;
    for (const [place, { types }] of Object.entries(manifest.exports)) {
        if (place === "./internal" || types === undefined)
            continue;
        const entry = name + place.slice(1);
        for (const key of Object.keys(await import(__rewriteRelativeImportExtension(entry))))
            console.log(`${entry} exports ${key}`);
    }
}
for (const [, command = ""] of (await holdfast("--help")).matchAll(/^ {2}holdfast ([a-z ]+?) {2}/gm)) {
    const help = await holdfast(...command.split(" "), "--help");
    for (const [, flag] of help.matchAll(/^ {2}(--[\w-]+)/gm)) {
        console.log(`holdfast ${command} ${flag}`);
    }
}
const server = await startServer("routes");
for (const [method, paths] of Object.entries(ROUTES)) {
    for (const path of paths.split(/\s+/)) {
        // A body that no route accepts: 404 then means an unknown path, not an unknown lease.
        const body = method === "POST" ? "{" : null;
        const response = await fetch(`http://${server.address}/${path}`, { method, body });
        await response.body?.cancel();
        if (response.status !== 404 && response.status !== 405)
            console.log(`${method} /${path}`);
    }
}
await server.close();
