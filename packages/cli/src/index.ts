/** This package is a program. It exports only what release fc882c7 did. */
export * from "./legacy/names.ts";
