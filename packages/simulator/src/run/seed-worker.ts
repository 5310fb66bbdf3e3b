// The child process of `SeedWorkers`. It receives the settings of each run as a message and responds
// with the report.
import { runSeed } from './run-seed.ts';
import type { Settings } from '../config/settings.ts';
import { reportOf } from './tally.ts';

process.on('message', (settings: Settings) => {
  void runSeed(settings).then((result) => process.send!(reportOf(result)));
});
