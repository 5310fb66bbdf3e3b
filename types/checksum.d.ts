// The only part of Node that the package kv uses. It is a pure function, and ten times as fast as JavaScript.
declare module 'node:zlib' {
  export function crc32(data: Uint8Array, value?: number): number;
}
