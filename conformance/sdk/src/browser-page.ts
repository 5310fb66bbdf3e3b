import { runCase } from './typescript-run.ts';

// The browser entry point, which `browser-runner.ts` bundles with the browser build of the client.
Object.assign(globalThis, { runCase });
