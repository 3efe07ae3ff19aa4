/** What a single server prints when it is ready. */

/** It may lead before its HTTP port is open, or after. */
export const READY: RegExp = /^(?=.*leads term)(?=.*listens for)/s;
