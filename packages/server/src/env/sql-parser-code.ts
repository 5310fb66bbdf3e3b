import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { cachedDataVersionTag, setFlagsFromString } from 'node:v8';
import { loadSqlParser, type SqlParser } from '@themisdb/sql';

/** TypeScript declares this global only for browsers. */
declare const WebAssembly: { readonly Module: new (code: Uint8Array) => object };

const flags = ['wasm-dynamic-tiering', 'wasm-tier-up', 'wasm-lazy-compilation'];
/** V8 shares the code of identical modules within a process, for as long as one of them is alive. */
let compiled: object | undefined;

/** Loads the SQL parser so that it stays within `memoryBytes`. The main thread must use this instead of `loadSqlParser`. */
export function loadPrecompiledParser(): Promise<SqlParser> {
  precompileParser();
  return loadSqlParser();
}

/**
 * Compiles the WebAssembly of the parser with V8's baseline compiler only, which takes 0.1 s. From Node 24 on, the
 * optimizing compiler would otherwise take over 500 MiB for the parser's largest function, which breaks `memoryBytes`,
 * and would make parsing only a quarter faster.
 *
 * The flags apply to the whole process. The compilation is synchronous, so that they affect no other module.
 */
export function precompileParser(): void {
  if (compiled !== undefined || Number.parseInt(process.versions.node) < 24) return;
  const code = readFileSync(
    createRequire(import.meta.url).resolve('libpg-query/wasm/libpg-query.wasm'),
  );
  const changed = flags.filter(turnOff);
  try {
    compiled = new WebAssembly.Module(code);
  } finally {
    for (const flag of changed) setFlagsFromString(`--${flag}`);
  }
}

/** Returns whether the flag was on. Flags cannot be read, but the version tag is a hash of their values. */
function turnOff(flag: string): boolean {
  const before = cachedDataVersionTag();
  setFlagsFromString(`--no-${flag}`);
  return cachedDataVersionTag() !== before;
}
