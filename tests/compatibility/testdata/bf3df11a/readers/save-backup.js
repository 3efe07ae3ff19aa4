/**
 * Takes a backup in the writer's process. A busy host takes seconds to start the `holdfast`
 * command, and the timers and TTLs that a backup must hold would end meanwhile.
 */
var __rewriteRelativeImportExtension = (this && this.__rewriteRelativeImportExtension) || function (path, preserveJsx) {
    if (typeof path === "string" && /^\.\.?\//.test(path)) {
        return path.replace(/\.(tsx)$|((?:\.d)?)((?:\.[^./]+?)?)\.([cm]?)ts$/i, function (m, tsx, d, ext, cm) {
            return tsx ? preserveJsx ? ".jsx" : ".js" : d && (!ext || !cm) ? m : (d + ext + "." + cm.toLowerCase() + "js");
        });
    }
    return path;
};
const MAIN = import.meta.resolve("@holdfast/cli/main");
const { COMMANDS } = await import(__rewriteRelativeImportExtension(new URL("commands/all.js", MAIN).href));
const { runCommand } = await import(__rewriteRelativeImportExtension(new URL("program/command.js", MAIN).href));
const SAVE = COMMANDS.find(({ call }) => call === "holdfast snapshot save");
/** Runs `holdfast snapshot save`. `flag` names the member, such as `--peer=HOST:PORT`. */
export async function saveBackup(file, flag) {
    await runCommand(SAVE, [file, flag]);
}
