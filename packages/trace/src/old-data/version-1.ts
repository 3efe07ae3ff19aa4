/** Version 1 has the messages of today, or those of release fc882c7, which lack some fields. */

type Fields = Readonly<Record<string, unknown>>;

/** Reads a line of version 1. `read` checks one of today's version. */
export function fromVersion1<E extends object>(line: object, read: (line: object) => E): E {
  const { message } = line as Fields;
  if (typeof message !== "object" || message === null) return read(line);
  const event = read({ ...line, message: completed(message as Fields) });
  // The fields that today's messages lack are kept.
  return { ...event, message: { ...Object(event).message, ...message } };
}

function completed(message: Fields): Fields {
  const { id, hash: _hash, ok: _ok, index: _index, leader: _leader, ...rest } = message;
  switch (message["kind"]) {
    case "vote-request":
      return { forced: false, ...message };
    case "vote-response":
      return { removedAt: 0, ...message };
    case "forward-request":
      return id === undefined ? message : { ...rest, session: 0, seq: id, commands: 1 };
    case "forward-response":
      // Any reason of today will do for the check: the real one takes its place again.
      return id === undefined ? message : { ...rest, session: 0, seq: id, reason: "too-large" };
    default:
      return message;
  }
}
