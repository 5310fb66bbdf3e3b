#!/usr/bin/env node
import { limitArenas } from './limit-arenas.ts';
import { processTerminal } from '../terminal.ts';

if (process.argv[2] === 'start') limitArenas();

// A closed pipe, as in `themisdb export films | head`, is not an error.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
  process.exit(0);
});

// Imported late, so that `limitArenas` discards little work.
const { main } = await import('#main');
process.exitCode = await main(process.argv.slice(2), processTerminal());
