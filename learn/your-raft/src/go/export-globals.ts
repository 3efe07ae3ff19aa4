/**
 * Go keeps its registers in WebAssembly globals, which it doesn't export. A copy of a program's
 * state needs them, so this file adds them to the export section of the binary.
 */

const HEADER_BYTES = 8;
const GLOBAL_SECTION = 6;
const EXPORT_SECTION = 7;
const GLOBAL_EXPORT = 3;

/** Returns the same module, with all its globals exported. */
export function exportGlobals(binary: Buffer): Uint8Array<ArrayBuffer> {
  let at = HEADER_BYTES;
  const readNumber = (): number => {
    const byte = binary.readUint8(at++);
    return byte < 128 ? byte : byte - 128 + 128 * readNumber();
  };
  let globals = 0;
  for (;;) {
    const start = at;
    const section = readNumber();
    const end = readNumber() + at;
    if (section === GLOBAL_SECTION) globals = readNumber();
    if (section === EXPORT_SECTION) {
      const body = [...leb128(readNumber() + globals), ...binary.subarray(at, end)];
      for (let index = 0; index < globals; index++) {
        const name = Buffer.from(`global${index}`);
        body.push(name.length, ...name, GLOBAL_EXPORT, ...leb128(index));
      }
      const exports = Buffer.from([EXPORT_SECTION, ...leb128(body.length), ...body]);
      return Buffer.concat([binary.subarray(0, start), exports, binary.subarray(end)]);
    }
    at = end;
  }
}

function leb128(value: number): number[] {
  return value < 128 ? [value] : [(value % 128) + 128, ...leb128(value >> 7)];
}
