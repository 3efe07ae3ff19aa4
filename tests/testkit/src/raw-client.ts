/** A client that can write anything to its connection, and need not read from it. */

import { connect, type Socket } from "node:net";
import { eventually } from "./eventually.ts";

export class RawClient {
  readonly #socket: Socket;
  /** Everything received so far. */
  received = "";
  isClosed = false;

  constructor(port: number, { isReading = true }: { readonly isReading?: boolean } = {}) {
    this.#socket = connect(port, "127.0.0.1");
    this.#socket.setEncoding("latin1");
    this.#socket.on("close", () => {
      this.isClosed = true;
    });
    // The close event follows, and is all that matters.
    this.#socket.on("error", () => {});
    if (isReading) this.read();
  }

  read(): void {
    this.#socket.on("data", (text: string) => {
      this.received += text;
    });
  }

  write(text: string): void {
    this.#socket.write(text);
  }

  leave(): void {
    this.#socket.destroy();
  }

  async receives(pattern: RegExp): Promise<void> {
    await eventually(`the server sends ${pattern}`, () => pattern.test(this.received));
  }

  async isCutOff(): Promise<void> {
    await eventually("the server closes the connection", () => this.isClosed);
  }
}

/** The text of a POST request. */
export function postText(path: string, body: object, headers = ""): string {
  const text = JSON.stringify(body);
  return `POST ${path} HTTP/1.1\r\nhost: localhost\r\n${headers}content-length: ${text.length}\r\n\r\n${text}`;
}
