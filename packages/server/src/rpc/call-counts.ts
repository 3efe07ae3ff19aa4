/** Counts the calls of each method, for the metrics `grpc_server_*`. */

import { Histogram } from "@holdfast/node";
import type { RpcError } from "../service/rpc-error.ts";
import type { Call } from "./call.ts";
import type { Method } from "./method.ts";

/** The names of gRPC's status codes, by their numbers. */
export const CODE_NAMES: readonly string[] = `OK Canceled Unknown InvalidArgument DeadlineExceeded
  NotFound AlreadyExists PermissionDenied ResourceExhausted FailedPrecondition Aborted OutOfRange
  Unimplemented Internal Unavailable DataLoss Unauthenticated`.split(/\s+/);

const OK = 0;
const CANCELED = 1;
const DEADLINE_EXCEEDED = 4;

export class MethodCounts {
  started = 0;
  /** Messages of gRPC. */
  received = 0;
  sent = 0;
  /** Calls that have ended, by their status code. */
  readonly handled: Float64Array = new Float64Array(CODE_NAMES.length);
  /** Only of unary calls that don't wait for other clients. */
  readonly times: Histogram = new Histogram();

  /** `error` is what the method has thrown. */
  end(call: Call, error: RpcError | undefined): void {
    const code = codeOf(call, error);
    this.handled[code] = (this.handled[code] ?? 0) + 1;
  }
}

export class CallCounts {
  /** Of the messages of gRPC, as protobuf. */
  receivedBytes = 0;
  sentBytes = 0;
  readonly #byName = new Map<string, MethodCounts>();

  of({ name }: Pick<Method, "name">): MethodCounts {
    let counts = this.#byName.get(name);
    if (counts === undefined) {
      counts = new MethodCounts();
      this.#byName.set(name, counts);
    }
    return counts;
  }

  /** A copy of the method that counts its messages and their bytes. */
  metered<M extends Method>(method: M): M {
    const { request, response } = method;
    const counts = this.of(method);
    const received = <Q>(bytes: Uint8Array, message: Q): Q => {
      if (message === undefined) return message;
      counts.received++;
      this.receivedBytes += bytes.length;
      return message;
    };
    const decoding: Method["request"] = {
      decode: (bytes) => received(bytes, request.decode(bytes)),
      decodeKnown: (bytes) => received(bytes, request.decodeKnown(bytes)),
      fromJson: (...args) => request.fromJson(...args),
    };
    const encoding: Method["response"] = {
      encode: (value) => {
        const message = response.encode(value);
        counts.sent++;
        if (Array.isArray(message)) for (const part of message) this.sentBytes += part.length;
        else this.sentBytes += message.length;
        return message;
      },
      toJson: (...args) => response.toJson(...args),
    };
    return { ...method, request: decoding, response: encoding };
  }
}

function codeOf(call: Call, error: RpcError | undefined): number {
  if (call.failure !== undefined) return call.failure.inGrpc.code;
  // The client has left, which is how watches end. That is not a failure of the server, whatever
  // the method has made of it.
  if (call.signal.aborted) return call.isLate ? DEADLINE_EXCEEDED : CANCELED;
  return error?.inGrpc.code ?? OK;
}
