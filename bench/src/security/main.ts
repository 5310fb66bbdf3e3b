// `npm run bench:security`, or with `-- drills` or `-- cost` one half of it.
import { measureCost } from './cost.ts';
import { runDrills } from './drills.ts';

const only = process.argv[2];
if (only !== 'cost') await runDrills();
if (only !== 'drills') await measureCost();
