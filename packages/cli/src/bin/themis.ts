#!/usr/bin/env node
import { main } from './main.ts';
import { preloadServer } from './preload-server.ts';
import { processTerminal } from '../terminal.ts';

// A closed pipe, as in `themisdb export films | head`, is not an error.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
  process.exit(0);
});

if (process.argv[2] === 'start') await preloadServer();
process.exitCode = await main(process.argv.slice(2), processTerminal());
