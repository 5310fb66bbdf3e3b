// Preloaded into the server of `hot-rows`. On Linux, only the durable writes of the log use the callback form of `write`.
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const delayMs = Number(new URL(import.meta.url).searchParams.get('ms'));
const { write } = fs;
Object.assign(fs, {
  write: (...args: Parameters<typeof write>) => void setTimeout(() => write(...args), delayMs),
});
syncBuiltinESMExports();
