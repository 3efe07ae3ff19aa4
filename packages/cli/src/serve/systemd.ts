/** Reports to systemd that the server has started, for a unit with `Type=notify`. */

import { execFile } from "node:child_process";
import { lineOf } from "../program/cli-error.ts";

/** Node can't write to the datagram socket of systemd, so its program does that. */
export function notifySystemd(onFailure: (line: string) => void): void {
  if (!process.env["NOTIFY_SOCKET"]) return;
  execFile("systemd-notify", ["--ready"], { timeout: 10_000 }, (error) => {
    if (error === null) return;
    onFailure(`can't report its start to systemd, so set Type=exec in the unit: ${lineOf(error)}`);
  });
}
