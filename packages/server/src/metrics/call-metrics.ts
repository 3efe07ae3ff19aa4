/** The metrics `grpc_server_*`. Labels come from the table of methods, never from a client. */

import { familyText, type Sample } from "@holdfast/node";
import { type CallCounts, CODE_NAMES } from "../rpc/call-counts.ts";
import type { Method } from "../rpc/method.ts";

/** The other streams take only one request. */
const BIDIRECTIONAL = ["etcdserverpb.Watch/Watch", "etcdserverpb.Lease/LeaseKeepAlive"];

/** Counters start at 0, as in etcd: `rate` misses the first value of a series. */
export function callMetrics(methods: readonly Method[], counts: CallCounts): string {
  const all = methods.map((method) => ({ labels: labelsOf(method), of: counts.of(method) }));
  const counter = (name: string, help: string, field: "started" | "received" | "sent"): string => {
    const samples = all.map(({ labels, of }): Sample => [of[field], labels]);
    return familyText(name, "counter", help, samples);
  };
  const handled = all.flatMap(({ labels, of }) =>
    CODE_NAMES.map(
      (name, code): Sample => [of.handled[code] ?? 0, `grpc_code="${name}",${labels}`],
    ),
  );
  const times = all.flatMap(({ labels, of }): Sample[] =>
    of.times.isEmpty ? [] : [[of.times, labels]],
  );
  return [
    counter("grpc_server_started_total", "Calls that have begun", "started"),
    counter("grpc_server_msg_received_total", "Requests received", "received"),
    counter("grpc_server_msg_sent_total", "Responses sent", "sent"),
    familyText("grpc_server_handled_total", "counter", "Calls that have ended", handled),
    familyText("grpc_server_handling_seconds", "histogram", "Duration of unary calls", times),
  ].join("");
}

function labelsOf({ name, kind }: Method): string {
  const [service, method] = name.split("/");
  const stream = BIDIRECTIONAL.includes(name) ? "bidi_stream" : "server_stream";
  const type = kind === "unary" ? "unary" : stream;
  return `grpc_method="${method}",grpc_service="${service}",grpc_type="${type}"`;
}
