// `npm run bench:security` runs both parts. Add `-- drills` or `-- cost` to run only one.
import { measureCost } from './cost.ts';
import { runDrills } from './drills.ts';

const only = process.argv[2];
if (only !== 'cost') await runDrills();
if (only !== 'drills') await measureCost();
